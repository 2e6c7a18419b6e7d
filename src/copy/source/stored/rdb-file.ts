// Streams an RDB file into a sink.
import { byteText } from "../../../base/byte-text.ts";
import { OperatorError } from "../../../client/errors.ts";
import { untilSoon } from "../../../io/clock.ts";
import { DiskError, InputFile } from "../../../io/disk.ts";
import { Sha256 } from "../../../io/hash.ts";
import { reasonOf } from "../../../io/reason.ts";
import { builtin } from "../../../io/runtime.ts";
import { GZIP_SIGNATURE } from "../../../rdb/foreign-formats.ts";
import type { KeySink } from "../../model.ts";
import { RdbKeys } from "../rdb-keys.ts";
import type { ValueDecoder } from "../values.ts";

const CHUNK_BYTES = 262_144;
/** Enough to recognize an archive, and to decompress the header of an RDB. */
const HEAD_BYTES = 8192;

export const isGzip = (file: InputFile): boolean =>
  byteText(file.readAt(0, GZIP_SIGNATURE.length)) === GZIP_SIGNATURE;

/** Returns the first bytes of the content. Throws an OperatorError or a DiskError. */
export function readHead(file: InputFile, path: string): Uint8Array {
  const head = file.readAt(0, HEAD_BYTES);
  if (!isGzip(file)) return head;
  const { constants, gunzipSync } = builtin("node:zlib");
  try {
    return gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, HEAD_BYTES);
  } catch (error) {
    throw gzipError(path, error);
  }
}

const gzipError = (path: string, cause: unknown): OperatorError =>
  new OperatorError(`cannot read ${path}: the gzip data is truncated or damaged (${reasonOf(cause)})`);

/** Decompresses on demand, so that the memory does not depend on the compression ratio. */
async function* gunzip(chunks: Iterable<Uint8Array>, path: string): AsyncGenerator<Uint8Array> {
  const stream = builtin("node:zlib").createGunzip({ chunkSize: CHUNK_BYTES });
  const write = async (): Promise<void> => {
    for (const chunk of chunks) {
      await new Promise((resolve) => stream.write(chunk.slice(), resolve));
      if (stream.destroyed) return;
    }
    stream.end();
  };
  write().catch((error: Error) => stream.destroy(error));
  try {
    for await (const chunk of stream) yield chunk as Uint8Array;
  } catch (error) {
    throw error instanceof DiskError ? error : gzipError(path, error);
  }
}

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
  using file = new InputFile(path);
  const isCompressed = isGzip(file);
  const keys = new RdbKeys(decoder, sink, path, isCompressed ? undefined : file.sizeBytes);
  const hash = new Sha256();
  function* chunks(): Generator<Uint8Array> {
    for (let chunk = file.read(CHUNK_BYTES); chunk !== undefined; chunk = file.read(CHUNK_BYTES)) {
      hash.add(chunk);
      onRead(chunk.length);
      yield chunk;
    }
  }
  await feedAll(keys, isCompressed ? gunzip(chunks(), path) : chunks(), sink);
  return hash.finish();
}

/** Like `readRdbFile`, for an uncompressed file that arrives in parts of any size. */
export async function readRdbParts(
  parts: AsyncIterable<Uint8Array>,
  path: string,
  sizeBytes: number,
  decoder: ValueDecoder,
  sink: KeySink,
  onRead: (bytes: number) => void,
): Promise<string> {
  const hash = new Sha256();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const part of parts)
      for (let at = 0; at < part.length; at += CHUNK_BYTES) {
        const chunk = part.subarray(at, at + CHUNK_BYTES);
        hash.add(chunk);
        onRead(chunk.length);
        yield chunk;
      }
  }
  await feedAll(new RdbKeys(decoder, sink, path, sizeBytes), chunks(), sink);
  return hash.finish();
}

async function feedAll(
  keys: RdbKeys,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  sink: KeySink,
): Promise<void> {
  try {
    for await (const chunk of chunks) {
      keys.feed(chunk);
      await sink.ready();
      await untilSoon(); // reads are synchronous, so sockets, timers and signals need a turn
    }
    keys.finish();
  } catch (error) {
    keys.abandon();
    throw error;
  }
}
