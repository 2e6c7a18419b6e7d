// Deferred-length RESP replies, for aggregates whose length is known only after their elements are written.
// Space is reserved for the header, and closing the reply moves the elements down to follow the actual
// header.
//
//   const start = openReply();   // NOT_OPEN if out of memory
//   … replyBulk … count the elements …
//   closeWithArray(start, count);
import { writeHead } from "./head";
import { Reply, replyArray, replyMap, replySet } from "./reply";

/** Space reserved for the header. */
const MAX_HEADER_BYTES: u32 = 64;
/** Result of `openReply` when out of memory. */
export const NOT_OPEN: u32 = u32.MAX_VALUE;

/** Reserves space for a header and returns its offset in the reply buffer. */
export function openReply(): u32 {
  if (!Reply.reserve(MAX_HEADER_BYTES)) return NOT_OPEN;
  const start = Reply.written();
  Reply.setEnd(Reply.end() + MAX_HEADER_BYTES);
  return start;
}

/** Closes the reply opened at `start` as an array of `count` elements. */
export function closeWithArray(start: u32, count: u32): void {
  const end = Reply.written();
  Reply.truncate(start);
  replyArray(count);
  closeReply(start, end);
}

/** Closes the reply opened at `start` as a set of `count` elements. */
export function closeWithSet(start: u32, count: u32): void {
  const end = Reply.written();
  Reply.truncate(start);
  replySet(count);
  closeReply(start, end);
}

/** Closes the reply opened at `start` as a map with `pairs` entries. */
export function closeWithMap(start: u32, pairs: u32): void {
  const end = Reply.written();
  Reply.truncate(start);
  replyMap(pairs);
  closeReply(start, end);
}

/** Closes the reply opened at `start` as a bulk string of the bytes written since. Reserve 2 bytes first. */
export function closeWithBulk(start: u32): void {
  const length = Reply.written() - start - MAX_HEADER_BYTES;
  store<u16>(Reply.end(), 0x0a0d);
  const end = Reply.written() + 2;
  Reply.truncate(start);
  Reply.setEnd(writeHead(Reply.end(), 0x24, length));
  closeReply(start, end);
}

/**
 * Closes the reply opened at `start` by moving its elements down to follow the header. The caller must first
 * truncate the reply buffer to `start` and write the header.
 * @param end offset of the end of the elements in the reply buffer
 */
export function closeReply(start: u32, end: u32): void {
  const head = Reply.written();
  const from = start + MAX_HEADER_BYTES;
  memory.copy(Reply.end(), Reply.end() - head + from, end - from);
  Reply.truncate(head + end - from);
}
