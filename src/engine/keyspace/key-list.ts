// Reads the list of keys that the engine returns from a scan. See assembly/keyspace/keylist.ts.
import { STATE_RESULT_PTR } from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Memory } from "../memory.ts";
import type { TypeCode } from "./value-types.ts";

/** Must not call the engine. The key is valid until the next engine call. */
export type KeyVisitor = (key: Slice, type: TypeCode) => void;

export function visitKeyList(memory: Memory, count: number, visit: KeyVisitor): void {
  const { u32 } = memory;
  let at = memory.getU32(STATE_RESULT_PTR) >>> 2;
  for (let i = 0; i < count; i++, at += 3) {
    visit({ ptr: u32[at] as number, length: u32[at + 1] as number }, u32[at + 2] as number);
  }
}
