// Reads the state of the data directory before a start, and writes the AOF of a restore.
import type { Bucket } from "../../../bucket/bucket.ts";
import { type NewestState, readEntries, readSnapshot } from "../../../bucket/history.ts";
import { AppendFile } from "../../../io/append-file/append-file.ts";
import { sizeWithoutZeroTail } from "../../../io/append-file/repair.ts";
import { appendDurably, exists, remove } from "../../../io/disk.ts";
import { NewFile } from "../../../io/new-file.ts";
import {
  type AofManifest,
  nextBase,
  nextIncrement,
  partsOf,
  withBase,
  withoutFiles,
} from "../../../log/aof-manifest.ts";
import type { AofFiles } from "../aof/aof-files.ts";
import { readRdbHeader } from "../dump-loader.ts";
import type { Marks } from "./marks.ts";
import type { DirectoryState } from "./start-plan.ts";

/** Throws a StartError or a DiskError. */
export function readDirectory(files: AofFiles, marks: Marks, rdbPath: string, path: string): DirectoryState {
  files.open();
  const listed = partsOf(files.manifest).map((part) => files.pathOf(part));
  // A node writes its manifest first after its directory was deleted, so a kill can leave only that file.
  if (listed.length > 0 && !listed.some(exists)) files.save(withoutFiles(files.manifest));
  const hasAof = partsOf(files.manifest).length > 0;
  const mark = hasAof ? marks.load() : undefined;
  let incrementBytes = 0;
  if (mark?.start !== undefined) {
    incrementBytes = sizeWithoutZeroTail(listed.at(-1)!);
    appendDurably(listed.at(-1)!, ""); // a later power failure must not take back what the next mark covers
  }
  const hasRdb = rdbPath !== "" && exists(rdbPath);
  const superseded = hasRdb ? readRdbHeader(rdbPath).newerThan : undefined;
  const hasNewerRdb = superseded !== undefined && superseded === files.fingerprint;
  return { path, hasData: hasAof || hasRdb, hasNewerRdb, mark, incrementBytes };
}

/**
 * Writes the newest state to new files, and returns their manifest. The old files count until that manifest is saved.
 * Rejects with a BucketError or a DiskError.
 */
export async function downloadAof(bucket: Bucket, state: NewestState, files: AofFiles): Promise<AofManifest> {
  files.prepare(false);
  files.removeTemporaryFiles();
  const base = nextBase(files.manifest, files.name, true);
  const increment = nextIncrement(files.manifest, files.name);
  const baseFile = new NewFile(files.pathOf(base), files.isDurable);
  let incrementFile: AppendFile | undefined;
  try {
    for await (const chunk of readSnapshot(bucket, state.snapshot!)) {
      baseFile.write(chunk);
      baseFile.syncAhead();
    }
    incrementFile = new AppendFile(files.pathOf(increment), true, files.isDurable);
    const writes = state.entries.filter(({ kind }) => kind === "writes");
    for await (const payload of readEntries(bucket, writes)) incrementFile.append([payload]);
    // The lease must be renewed meanwhile, so these fsyncs run in the background.
    await untilDone((done) => incrementFile!.sync(done));
    await untilDone((done) => baseFile.finishLater(done));
  } catch (error) {
    baseFile.abandon();
    remove(files.pathOf(increment));
    throw error;
  } finally {
    incrementFile?.close();
  }
  return withBase(files.manifest, base, increment);
}

const untilDone = (start: (done: (problem: Error | undefined) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => start((problem) => (problem === undefined ? resolve() : reject(problem))));
