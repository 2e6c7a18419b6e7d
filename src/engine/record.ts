// Reads the propagation record of the engine (the WebAssembly module). The record is a buffer of RESP
// commands in linear memory. These commands are sent to replicas and the AOF instead of the original request.
import { STATE_RECORD_LENGTH, STATE_RECORD_PTR } from "../../assembly/abi.ts";
import type { Memory } from "./memory.ts";

/** Returns the whole record, as a view that is valid until the next engine call. */
export function recordBytes(memory: Memory): Uint8Array {
  const ptr = memory.getU32(STATE_RECORD_PTR);
  return memory.bytes.subarray(ptr, ptr + memory.getU32(STATE_RECORD_LENGTH));
}
