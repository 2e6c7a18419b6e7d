// Streams an RDB file on disk into a sink.
import { untilSoon } from "../../../io/clock.ts";
import { InputFile } from "../../../io/disk.ts";
import { Sha256 } from "../../../io/hash.ts";
import type { KeySink } from "../model.ts";
import { RdbKeys } from "./rdb-keys.ts";
import type { ValueDecoder } from "./values.ts";

const CHUNK_BYTES = 262_144;

export interface RdbFileFacts {
  readonly sha256: string;
  /** The `used-mem` field: the memory of the server that wrote the file. */
  readonly usedMemoryBytes: number | undefined;
}

/**
 * Rejects with an OperatorError or a DiskError.
 * @param onRead receives the size of each chunk
 */
export async function readRdbFile(
  path: string,
  decoder: ValueDecoder,
  sink: KeySink,
  onRead: (bytes: number) => void,
): Promise<RdbFileFacts> {
  const file = new InputFile(path);
  const keys = new RdbKeys(decoder, sink, path, { sizeBytes: file.sizeBytes });
  const hash = new Sha256();
  try {
    for (let chunk = file.read(CHUNK_BYTES); chunk !== undefined; chunk = file.read(CHUNK_BYTES)) {
      hash.add(chunk);
      keys.feed(chunk);
      onRead(chunk.length);
      await sink.ready();
      await untilSoon(); // reads are synchronous, so sockets, timers and signals need a turn
    }
    keys.finish();
  } catch (error) {
    keys.abandon();
    throw error;
  } finally {
    file.close();
  }
  return { sha256: hash.finish(), usedMemoryBytes: Number(keys.aux.get("used-mem")) || undefined };
}
