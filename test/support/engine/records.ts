// Decodes the commands that an engine command has left for the mutation log.
import { STATE_RECORD_LENGTH, STATE_RECORD_PTR } from "../../../assembly/abi.ts";
import type { Memory } from "../../../src/engine/memory.ts";
import type { Slice } from "../../../src/resp/reply.ts";

const CR = 13;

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
