// A helper for tests that read the mutation log.
import { ByteRange, type LogRecord } from "../../../src/log/mutation-log.ts";

/** Returns a copy of a record's bytes. */
export function bytesOfRecord(record: LogRecord): Buffer {
  if (record instanceof ByteRange) return Buffer.from(record.view());
  if (record instanceof Uint8Array) return Buffer.from(record);
  return Buffer.concat([record.head, ...record.blocks, record.tail]);
}
