// Reads the propagation record of the engine (the WebAssembly module). The record is a buffer of RESP
// commands in linear memory. These commands are sent to replicas and the AOF instead of the original request.
import { STATE_RECORD_LENGTH, STATE_RECORD_PTR } from "../../assembly/abi.ts";
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

const CR = 13;

/** Returns the whole record, as a view that is valid until the next engine call. */
export function recordBytes(memory: Memory): Uint8Array {
  const ptr = memory.getU32(STATE_RECORD_PTR);
  return memory.bytes.subarray(ptr, ptr + memory.getU32(STATE_RECORD_LENGTH));
}

/** Calls `visit` with the arguments of each command in the record. `visit` must not call the engine. */
export function eachRecord(memory: Memory, visit: (parts: readonly Slice[]) => void): void {
  const { bytes } = memory;
  let at = memory.getU32(STATE_RECORD_PTR);
  const end = at + memory.getU32(STATE_RECORD_LENGTH);
  /** Parses the number after a RESP type byte and moves `at` to the next line. */
  const number = (): number => {
    let value = 0;
    for (at++; bytes[at] !== CR; at++) value = value * 10 + bytes[at]! - 48;
    at += 2;
    return value;
  };
  while (at < end) {
    const parts: Slice[] = [];
    for (let count = number(); count > 0; count--) {
      const length = number();
      parts.push({ ptr: at, length });
      at += length + 2;
    }
    visit(parts);
  }
}
