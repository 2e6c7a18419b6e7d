// Streams an RDB file on disk into a sink.
import { untilSoon } from "../../../../io/clock.ts";
import { InputFile } from "../../../../io/disk.ts";
import { Sha256 } from "../../../../io/hash.ts";
import type { KeySink } from "../../model.ts";
import { RdbKeys } from "../rdb-keys.ts";
import type { ValueDecoder } from "../values.ts";

const CHUNK_BYTES = 262_144;

/**
 * Returns the file's SHA-256. Rejects with an OperatorError or a DiskError.
 * @param onRead receives the size of each chunk
 */
export async function readRdbFile(
  path: string,
  decoder: ValueDecoder,
  sink: KeySink,
  onRead: (bytes: number) => void,
): Promise<string> {
  const file = new InputFile(path);
  const keys = new RdbKeys(decoder, sink, path, file.sizeBytes);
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
  return hash.finish();
}
