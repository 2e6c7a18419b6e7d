// The steps that the reading commands share.
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../../../status";
import { Item } from "../../../table/item";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyNull } from "../../../wire/reply";
import { findForRead } from "../../request";
import { VectorSet } from "../set";
import { VECTOR_SET, vectorSetOf } from "../value";

/**
 * Calls one of two functions with room for one line of the reply, and discards the reply if that function fails.
 * Both return 0 or a refusal.
 */
export function readSet(read: (set: VectorSet) => i32, replyToMissingKey: () => i32): i32 {
  const entry = findForRead();
  if (entry != 0 && !VECTOR_SET.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const start = Reply.written();
  const status = entry == 0 ? replyToMissingKey() : read(vectorSetOf(entry));
  if (status != 0) Reply.truncate(start);
  return status;
}

export function replyNoElement(): i32 {
  replyNull();
  return 0;
}

export function replyNoElements(): i32 {
  replyArray(0);
  return 0;
}

/** Writes a name or attributes, or a null for 0, and leaves room for two lines. Returns false if out of memory. */
export function replyItem(item: usize): bool {
  if (!Reply.reserve((item == 0 ? 0 : Item.keyLength(item)) + 3 * MAX_LINE_BYTES)) return false;
  if (item == 0) replyNull();
  else replyBulk(Item.key(item), Item.keyLength(item));
  return true;
}
