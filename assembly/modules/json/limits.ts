// The limits of a JSON document and of one write. docs/developers/json.md lists them for users.
import { Cause, refuse } from "../../wire/refusal";

/** The most arrays and objects that can be nested. RedisJSON cannot load a deeper document. */
export const MAX_DEPTH: u32 = 127;
/**
 * The longest text of a document, as `Measure` counts it. While an array of digits grows, a block needs up to five
 * times the text, garbage included, and must stay within MAX_BLOCK_BYTES.
 */
export const MAX_TEXT_BYTES: u32 = 96 << 20;
/** The most bytes that one command may process (budget.ts). */
export const MAX_COMMAND_BYTES: u32 = 512 << 20;
/** The longest text in a reply. Indentation and repeated matches can make it much longer than the document. */
export const MAX_REPLY_BYTES: u32 = 256 << 20;

export function refuseDepth(): i32 {
  return refuse("ERR recursion limit exceeded", Cause.Depth);
}

export function refuseSize(): i32 {
  return refuse("ERR the JSON document would exceed the limit of 96 MiB", Cause.Size);
}

export function refuseCommandSize(): i32 {
  return refuse("ERR the command would process more than the limit of 512 MiB", Cause.Unsupported);
}

export function refuseReplySize(): i32 {
  return refuse("ERR the JSON reply would exceed the limit of 256 MiB", Cause.Unsupported);
}
