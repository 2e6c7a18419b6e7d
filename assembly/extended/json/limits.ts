// The limits of a JSON document and of one write. docs/developers/json.md lists them for users.
import { refuse } from "../../wire/refusal";

/** The most arrays and objects that can be nested. RedisJSON cannot load a deeper document. */
export const MAX_DEPTH: u32 = 127;
/** The longest text of a document, as `Measure` counts it. */
export const MAX_TEXT_BYTES: u32 = 128 << 20;
/** The most bytes that one command may process (budget.ts). */
export const MAX_COMMAND_BYTES: u32 = 512 << 20;
/** The longest text in a reply. Indentation and repeated matches can make it much longer than the document. */
export const MAX_REPLY_BYTES: u32 = 256 << 20;

/** Every refusal of a document's depth, or of its size, contains this text. */
export const TOO_DEEP = "recursion limit exceeded";
export const TOO_LARGE = "document would exceed";

export function refuseDepth(): i32 {
  return refuse("ERR recursion limit exceeded");
}

export function refuseSize(): i32 {
  return refuse("ERR the JSON document would exceed the limit of 128 MiB");
}

export function refuseCommandSize(): i32 {
  return refuse("ERR the command would process more than the limit of 512 MiB");
}

export function refuseReplySize(): i32 {
  return refuse("ERR the JSON reply would exceed the limit of 256 MiB");
}
