// Encodes the writer's commands directly into the batches of a router.
import { bytesOf } from "../../base/byte-text.ts";
import { copyBytes } from "../../base/copies.ts";
import { bulkBytes, head, writeAscii, writeBulk } from "../../resp/encode.ts";
import type { SourceKey } from "../model.ts";
import type { OnReplies } from "./routing/batch.ts";
import type { Router } from "./routing/router.ts";

const BULK = 36;
const SET = bytesOf("*3\r\n$3\r\nSET\r\n");
const SET_WITH_EXPIRY = bytesOf("*5\r\n$3\r\nSET\r\n");
const PXAT = bytesOf("$4\r\nPXAT\r\n");
const RESTORE = bytesOf("*6\r\n$7\r\nRESTORE\r\n");
const RESTORE_END = bytesOf("\r\n$6\r\nABSTTL\r\n$7\r\nREPLACE\r\n");
const UNLINK = bytesOf("*2\r\n$6\r\nUNLINK\r\n");
/** An upper bound for everything in a command except its key and its value. */
const FRAME_BYTES = 128;
/** A longer payload is sent from its own blocks. */
const COPIED_PAYLOAD_BYTES = 32_768;

const put = (target: Uint8Array, at: number, bytes: Uint8Array): number =>
  copyBytes(bytes, 0, bytes.length, target, at);
const putBulk = (target: Uint8Array, at: number, bytes: Uint8Array): number =>
  writeBulk(target, at, bytes, 0, bytes.length);

/** An RDB file can hold expiries up to 2^63 - 1, which a number rounds up to a value that servers reject. */
const LATEST_EXPIRY_MS = 2 ** 63 - 1024;

/** Servers reject 0 in SET, and read it as "no expiry" in RESTORE. */
export const expiryText = (expireAtMs: number): string =>
  expireAtMs > Number.MAX_SAFE_INTEGER
    ? String(BigInt(Math.min(expireAtMs, LATEST_EXPIRY_MS)))
    : String(Math.max(1, expireAtMs));

export function encodeSet(router: Router, slot: number, source: SourceKey, value: Uint8Array): void {
  const { database, key, expireAtMs } = source;
  const batch = router.reserve(database, slot, FRAME_BYTES + key.length + value.length);
  const { bytes } = batch;
  let at = put(bytes, batch.end, expireAtMs === undefined ? SET : SET_WITH_EXPIRY);
  at = putBulk(bytes, putBulk(bytes, at, key), value);
  if (expireAtMs !== undefined) at = writeAscii(bytes, put(bytes, at, PXAT), expiryText(expireAtMs));
  batch.commit(at, database, slot, 1);
}

export function encodeRestore(
  router: Router,
  slot: number,
  { database, key, expireAtMs }: SourceKey,
  blocks: readonly Uint8Array[],
): void {
  let length = 0;
  for (const block of blocks) length += block.length;
  const isCopied = length <= COPIED_PAYLOAD_BYTES;
  const size = FRAME_BYTES + key.length + (isCopied ? length : 0);
  const batch = router.reserve(database, slot, size, isCopied ? 0 : length + RESTORE_END.length);
  const { bytes } = batch;
  let at = putBulk(bytes, put(bytes, batch.end, RESTORE), key);
  at = writeAscii(bytes, at, expireAtMs === undefined ? "0" : expiryText(expireAtMs));
  at = head(bytes, at, BULK, length);
  if (isCopied) {
    for (const block of blocks) at = put(bytes, at, block);
    return batch.commit(put(bytes, at, RESTORE_END), database, slot, 1);
  }
  batch.commit(at, database, slot, 1);
  batch.tail = [...blocks, RESTORE_END];
  router.seal(slot);
}

export function encodeUnlink(router: Router, database: number, slot: number, key: Uint8Array): void {
  const batch = router.reserve(database, slot, UNLINK.length + bulkBytes(key.length));
  batch.commit(putBulk(batch.bytes, put(batch.bytes, batch.end, UNLINK), key), database, slot, 1);
}

/** Adds one command, or one MULTI … EXEC block, that is already encoded. */
export function copyRequest(
  router: Router,
  database: number,
  slot: number,
  request: Uint8Array,
  commands: number,
  onReplies?: OnReplies,
): void {
  const batch = router.reserve(database, slot, request.length);
  batch.commit(put(batch.bytes, batch.end, request), database, slot, commands, onReplies);
}
