// Tests that decoding a request that arrives in many chunks takes linear time: earlier chunks are not
// rescanned or copied again.
import { expect, test } from "bun:test";
import { Decoder, type Decoded, INCOMPLETE, REQUEST, type RequestMemory } from "../../../src/resp/decoder.ts";
import { encodeRequest } from "../../support/resp.ts";

/** Wraps an array in a proxy that reports every element access. */
function counted<T extends Uint8Array | Uint32Array>(array: T, onAccess: (count: number) => void): T {
  return new Proxy(array, {
    get(target, name) {
      if (typeof name === "string" && /^\d/.test(name)) onAccess(1);
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      return (...args: unknown[]): unknown => {
        const result: unknown = Reflect.apply(value, target, args);
        onAccess((result as ArrayLike<unknown>).length);
        return result;
      };
    },
    set(target, name, value) {
      onAccess(1);
      return Reflect.set(target, name, value, target);
    },
  });
}

/** Returns the memory accesses per request byte when the request arrives in chunks of `chunkBytes`. */
function accessesPerByte(request: Uint8Array, chunkBytes: number, outcome: Decoded = REQUEST): number {
  const words = new Uint32Array(20_000);
  let accesses = 0;
  const onAccess = (count: number): void => void (accesses += count);
  const bytes = new Uint8Array(request.length);
  const memory: RequestMemory = {
    bytes: counted(bytes, onAccess),
    u32: counted(words, onAccess),
    argv: 0,
    reserveArgv: (count) => count * 2 <= words.length,
  };
  const decoder = new Decoder();
  let found: Decoded | undefined;
  for (let end = 0; end < request.length;) {
    const next = Math.min(end + chunkBytes, request.length);
    bytes.set(request.subarray(end, next), end);
    end = next;
    decoder.resume(0);
    found = decoder.next(memory, end);
    decoder.suspend(memory);
  }
  expect(found).toBe(outcome);
  return accesses / request.length;
}

test("decoding cost is proportional to the request's length, however many chunks it arrives in", () => {
  const many = encodeRequest(Array.from({ length: 4000 }, () => "x"));
  const one = accessesPerByte(many, many.length);
  expect(accessesPerByte(many, 40)).toBeLessThan(one * 3);
  const line = Buffer.from(`ECHO ${"x".repeat(16_000)}\r\n`);
  expect(accessesPerByte(line, 40)).toBeLessThan(accessesPerByte(line, line.length) * 3);
  const length = Buffer.from(`*1\r\n$${" ".repeat(16_000)}`);
  expect(accessesPerByte(length, 40, INCOMPLETE)).toBeLessThan(3);
});
