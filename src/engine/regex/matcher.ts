// Compiles and runs the regular expressions of JSON paths for the engine (assembly/extended/json/path/regex.ts).
// re2js matches in linear time. The engine is in the middle of a command, so no function here may throw.
import { Buffer } from "node:buffer";
import type { RE2JS } from "re2js";
import { REGEX_INVALID, REGEX_TOO_LARGE, REGEX_UNAVAILABLE } from "../../../assembly/abi.ts";

const slots: (RE2JS | undefined)[] = [];

const decode = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();

/** See assembly/env.ts. */
export function compileRegex(slot: number, pattern: Uint8Array): number {
  try {
    const library = require("re2js") as typeof import("re2js");
    const regex = (slots[slot] = library.RE2JS.compile(decode(pattern)));
    return regex.programSize() > 10_000 ? REGEX_TOO_LARGE : regex.programSize();
  } catch {
    return REGEX_INVALID;
  }
}

/** See assembly/env.ts. */
export function testRegex(slot: number, text: Uint8Array): number {
  try {
    return Number(slots[slot]!.test(decode(text)));
  } catch {
    return REGEX_UNAVAILABLE;
  }
}
