// Converts the start of an AOF to an RDB file. A node in this process runs the commands with its own loader. The node
// is never started, so it opens no port, and no key expires.
import { join } from "node:path";
import { DATABASE_COUNT, SLOT_COUNT } from "../../../../../assembly/abi.ts";
import { fromUnicode } from "../../../../base/byte-text.ts";
import { addSlot, bitmapOf, emptyBitmap, type SlotBitmap } from "../../../../base/slot-bitmap.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { configure } from "../../../../config/start.ts";
import { DiskError, readText } from "../../../../io/disk.ts";
import { AofError } from "../../../../log/aof-scanner.ts";
import { parseControlRecord } from "../../../../migration/control-records.ts";
import type { StoredIndex } from "../../../../rdb/indexes/stored-index.ts";
import { Node } from "../../../../server/node.ts";
import { AofReplay } from "../../../../server/persistence/aof/aof-replay.ts";
import { describeDataError, isDataError } from "../../../../server/persistence/load-errors.ts";
import type { Cut } from "./cut.ts";
import type { AofFile } from "./open-aof.ts";

export interface ReplayedShard {
  readonly cut: Cut;
  readonly rdbPath: string;
  /** The hash slots of the key names in each database that has keys, whether or not it is pinned. */
  readonly hashSlots: ReadonlyMap<number, SlotBitmap>;
  /** The slots that another shard had taken, or was about to take, while their keys were still here. */
  readonly leavingSlots: SlotBitmap;
  readonly indexes: readonly StoredIndex[];
  readonly failedCommands: number;
}

/** The source may have accepted strings of any length. */
const SETTINGS = "--cluster-enabled no --proto-max-bulk-len 4gb --loglevel warning --logfile log";

class FileReplay extends AofReplay {
  protected onTruncated(validBytes: number): void {
    throw new AofError("the file has changed since it was scanned", validBytes);
  }
}

/** Rejects with an OperatorError or a DiskError. `directory` receives the RDB file. */
export async function replay(
  cut: Cut,
  directory: string,
  onRead: (chunk: Uint8Array) => void,
): Promise<ReplayedShard> {
  const node = new Node(configure([...SETTINGS.split(" "), "--dir", fromUnicode(directory)]), false);
  const { base, migration, persistence } = node.layers;
  try {
    base.conditions.isStarting.value = true;
    const { files } = cut.history.aof;
    let reader: FileReplay | undefined;
    for (const file of cut.files ?? files.slice(0, files.indexOf(cut.end.file) + 1)) {
      reader = new FileReplay(persistence.replay, reader);
      await replayFile(reader, file, file === cut.end.file ? cut.end.offset : file.sizeBytes, onRead);
    }
    if (!node.persistence.save(false))
      throw new OperatorError(
        `cannot write a temporary file. Set TMPDIR to a directory with more room.\n${readText(join(directory, "log")).trimEnd().split("\n").at(-1)}`,
      );
    const records = migration.exportTracker.controlRecords.map(parseControlRecord);
    return {
      cut,
      rdbPath: node.persistence.path,
      hashSlots: usedSlots(node),
      leavingSlots: bitmapOf(records.flatMap((record) => (record && "slots" in record ? record.slots : []))),
      indexes: persistence.storedCatalog.indexes,
      failedCommands: base.stats.totals.replayErrors,
    };
  } finally {
    node.stop();
  }
}

async function replayFile(
  reader: FileReplay,
  file: AofFile,
  end: number,
  onRead: (chunk: Uint8Array) => void,
): Promise<void> {
  try {
    reader.expect(end);
    for await (const chunk of file.chunks(end)) {
      onRead(chunk);
      reader.feed(chunk);
    }
    reader.finish();
  } catch (error) {
    if (error instanceof DiskError || !(error instanceof AofError || isDataError(error))) throw error;
    const position = error instanceof AofError ? `, at byte ${error.offset}` : "";
    throw new OperatorError(`cannot replay ${file.path}${position}: ${describeDataError(error)}`);
  } finally {
    reader.abandon();
  }
}

function usedSlots({ keys }: Node): Map<number, SlotBitmap> {
  const used = new Map<number, SlotBitmap>();
  for (let database = 0; database < DATABASE_COUNT; database++) {
    if (keys.databases.size(database) === 0) continue;
    const slots = emptyBitmap();
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (keys.slots.countInSlot(slot, database) > 0) addSlot(slots, slot);
    used.set(database, slots);
  }
  return used;
}
