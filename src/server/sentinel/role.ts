// The code that only a sentinel needs. The launcher passes this module to the node, so a server never loads
// it.
export { sentinelTable } from "../../sentinel/commands/rows.ts";
export { passwordWarnings } from "../../sentinel/signing-password.ts";
export { createSentinel } from "./layer.ts";
export { readState } from "./sentinel.ts";
