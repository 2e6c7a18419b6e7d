// Reserves the buffers of a shortcut whose request is propagated in a rewritten form.
import { LEFT_TO_HANDLER, REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { Record } from "../wire/record";
import { Reply } from "../wire/reply";

/** The handlers take longer keys and values, because they copy them only if the write is logged. */
const MAX_RECORDED_BYTES: u32 = 4096;
/** Room for the framing, the options and one number, in a record or in a reply. */
const SPARE_BYTES: u32 = 256;

/**
 * Empties the record buffer. Reserves a short reply, and one record with the request's name, its key and a value.
 * @returns 0, LEFT_TO_HANDLER or a REFUSED_ code
 */
export function prepareRewrite(valueLength: u32): i32 {
  if (max(Args.length(1), valueLength) > MAX_RECORDED_BYTES) return LEFT_TO_HANDLER;
  Record.begin();
  const recordBytes = Args.length(0) + Args.length(1) + valueLength + SPARE_BYTES;
  return Record.reserve(recordBytes) && Reply.reserve(SPARE_BYTES) ? 0 : REFUSED_OUT_OF_MEMORY;
}
