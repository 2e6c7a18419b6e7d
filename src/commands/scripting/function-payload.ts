// Encodes and decodes the payload of FUNCTION DUMP and FUNCTION RESTORE: a sequence of libraries in RDB
// format, followed by the usual DUMP footer (RDB version and checksum).
import {
  RDB_EOF,
  RDB_FUNCTION2,
  RDB_FUNCTION_PRE_GA,
  RDB_PAYLOAD_CHECKSUM,
  RDB_PAYLOAD_FOOTER,
  RDB_VERSION,
} from "../../../assembly/rdb/format.ts";
import { joinBytes } from "../../base/copies.ts";
import type { Rdb } from "../../engine/rdb.ts";
import { RdbError } from "../../rdb/errors.ts";
import { encodeHeader } from "../../rdb/header.ts";
import { codecOf } from "../../rdb/keyspace-sink.ts";
import { payloadFooter, payloadVersion } from "../../rdb/payload.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { DAMAGED_FUNCTIONS, FUNCTION_PRE_GA, NOT_A_FUNCTION, PAYLOAD_REJECTED } from "../../resp/errors.ts";

const HEAD = encodeHeader(RDB_VERSION);
/** The RDB end marker with a zero checksum. The payload's own checksum has already been verified. */
const END = Uint8Array.of(RDB_EOF, 0, 0, 0, 0, 0, 0, 0, 0);

export function writeLibraries(rdb: Rdb, codes: readonly Uint8Array[]): Uint8Array {
  const blocks = codes.flatMap((code) => [Uint8Array.of(RDB_FUNCTION2), rdb.text(code)]);
  return joinBytes([...blocks, payloadFooter(rdb, blocks, RDB_VERSION)]);
}

/** Replaces the footer. Redis and Valkey reject each other's versions, although they store libraries alike. */
export function withOldestVersion(rdb: Rdb, payload: Uint8Array): Uint8Array {
  const body = payload.subarray(0, -RDB_PAYLOAD_FOOTER);
  return joinBytes([body, payloadFooter(rdb, [body], RDB_VERSION)]);
}

/**
 * Yields the source code of each library. Throws a ReplyError if the payload is corrupt or contains anything
 * but libraries. The libraries before the corrupt part are yielded first, so that an error in loading one of
 * them takes precedence.
 */
export function* readLibraries(rdb: Rdb, payload: Uint8Array): Iterable<Uint8Array> {
  const length = payload.length - RDB_PAYLOAD_FOOTER;
  const checksumAt = payload.length - RDB_PAYLOAD_CHECKSUM;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  if (length < 0 || !rdb.isReadable(payloadVersion(payload))) throw PAYLOAD_REJECTED;
  const isWhole = view.getBigUint64(checksumAt, true) === rdb.crc64(0n, payload.subarray(0, checksumAt));
  if (!isWhole && !rdb.skipsChecksums) throw PAYLOAD_REJECTED;
  if (length === 0) return;
  if (payload[0] === RDB_FUNCTION_PRE_GA) throw FUNCTION_PRE_GA;
  if (payload[0] !== RDB_FUNCTION2) throw NOT_A_FUNCTION;
  const codes: Uint8Array[] = [];
  const refuse = (): never => {
    throw NOT_A_FUNCTION;
  };
  const sink = {
    library: (code: Uint8Array) => void codes.push(code),
    aux: refuse,
    index: refuse,
    string: refuse,
    collection: refuse,
  };
  const reader = new RdbReader(sink, codecOf(rdb), false);
  const whole = joinBytes([HEAD, payload.subarray(0, length), END]);
  reader.expect(whole.length);
  let failure: unknown;
  try {
    reader.feed(whole);
    reader.finish();
  } catch (error) {
    failure = error instanceof RdbError ? DAMAGED_FUNCTIONS : error;
  }
  yield* codes;
  if (failure !== undefined) throw failure;
}
