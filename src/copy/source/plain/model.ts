// The protocol between the reader of a batch of keys and the code that reads one type with ordinary commands.
import { RDB_LENGTH_64 } from "../../../../assembly/rdb/format.ts";
import type { Request } from "../../../client/command-link.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import type { KeySink, PiecesType, SourceKey } from "../../model.ts";

/** Passes a value that has been read to a sink. Can throw an RdbError. */
export type Delivery = (key: SourceKey, sink: KeySink) => void;

/**
 * Yields each request and receives its reply, which is never an error. Returns `changed` if a write between two
 * requests has made the replies unusable, and `emptied` if it has deleted all fields that were read.
 */
export type Reading = Generator<Request, Delivery | "missing" | "changed" | "emptied", RawReply>;

export const inPieces =
  (type: PiecesType, requests: readonly Uint8Array[]): Delivery =>
  (key, sink) => {
    const pieces = sink.pieces(key, type);
    for (const each of requests) pieces.add(each);
    pieces.end();
  };

export const asUnsupported =
  (description: string): Delivery =>
  (key, sink) =>
    sink.unsupported(key, description);

/** Encodes a number as an RDB length of 64 bits. A negative number wraps around. */
export function longLength(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(9).fill(RDB_LENGTH_64, 0, 1);
  new DataView(bytes.buffer).setBigUint64(1, BigInt(value));
  return bytes;
}
