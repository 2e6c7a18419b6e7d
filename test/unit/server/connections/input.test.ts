// Tests a client's input buffering together with the shared argv table, which has the address and length of
// each argument of the current request.
import { expect, test } from "bun:test";
import { Memory } from "../../../../src/engine/memory.ts";
import { RequestArena } from "../../../../src/engine/request-memory.ts";
import type { SocketSource } from "../../../../src/io/transport/transport.ts";
import { Decoder, INCOMPLETE, REQUEST } from "../../../../src/resp/decoder.ts";
import { Input } from "../../../../src/server/connections/input.ts";
import { encodeRequest } from "../../../support/resp.ts";

const CHUNK = 500_000;

test("a request with very many arguments is parsed correctly when the argv table is trimmed between its chunks", () => {
  const memory = new Memory({ seed: [1, 2, 3, 4] });
  const arena = new RequestArena(memory);
  const decoder = new Decoder();
  const input = new Input(arena, decoder);
  // These allocations detect writes past the end of the argv table.
  const neighbours = Array.from({ length: 40 }, () => memory.alloc(8192));
  for (const ptr of neighbours) memory.bytes.fill(7, ptr, ptr + 8192);
  const words = Array.from({ length: 200_000 }, (_, i) => `word${i}`);
  const bytes = encodeRequest(words);
  for (let at = 0; at < bytes.length; at += CHUNK) {
    const chunk = bytes.subarray(at, at + CHUNK);
    input.receive(chunk);
    expect(input.isSpilled).toBe(false);
    const isLast = at + CHUNK >= bytes.length;
    expect(decoder.next(arena, input.end)).toBe(isLast ? REQUEST : INCOMPLETE);
    if (isLast) break;
    input.bufferRemainder();
    arena.trim();
  }
  const found = Array.from({ length: decoder.argc }, (_, i) => {
    const ptr = memory.u32[arena.argv + i * 2]!;
    return Buffer.from(memory.bytes.subarray(ptr, ptr + memory.u32[arena.argv + i * 2 + 1]!)).toString();
  });
  expect(found).toEqual(words);
  for (const ptr of neighbours)
    expect(memory.bytes.subarray(ptr, ptr + 8192).every((byte) => byte === 7)).toBe(true);
});

test.each([1000, 40_000, 70_001, Infinity])(
  "large values are read whole from pieces of %d bytes",
  (pieceBytes) => {
    const memory = new Memory({ seed: [1, 2, 3, 4] });
    const arena = new RequestArena(memory);
    const decoder = new Decoder();
    const input = new Input(arena, decoder);
    const { usedBytes } = memory;
    const requests = [3_000_000, 5, 40_000, 1_000_000, 1_000_000, 300, 2_000_000].map((length, i) => [
      "SET",
      Buffer.alloc(length, `<${i}>`).toString(),
      "x".repeat(i * 100),
    ]);
    const bytes = Buffer.concat(requests.map(encodeRequest));
    let readBytes = 0;
    let arenaBytes = 0;
    const source: SocketSource = {
      read: () => new Uint8Array(0),
      readInto(target, at, length) {
        const count = bytes.copy(target, at, readBytes, readBytes + Math.min(length, pieceBytes));
        readBytes += count;
        if (at === arena.ptr) arenaBytes += count;
        return count;
      },
    };
    const found: string[][] = [];
    const argumentAt = (_: unknown, i: number): string => {
      const [ptr, length] = memory.u32.subarray(arena.argv + i * 2);
      return Buffer.from(memory.copy({ ptr: ptr!, length: length! })).toString();
    };
    while (readBytes < bytes.length) {
      input.receiveInPlace(input.read(source, 262_144));
      while (decoder.next(arena, input.end) === REQUEST)
        found.push(Array.from({ length: decoder.argc }, argumentAt));
      input.bufferRemainder();
    }
    expect(Bun.deepEquals(found, requests)).toBe(true);
    expect(arenaBytes).toBeLessThan(bytes.length / 4);
    expect(memory.usedBytes).toBe(usedBytes);
  },
);

test("the block of a request with many large arguments grows a logarithmic number of times", () => {
  const arena = new RequestArena(new Memory({ seed: [1, 2, 3, 4] }));
  const decoder = new Decoder();
  const input = new Input(arena, decoder);
  const bytes = Buffer.from(encodeRequest(Array.from({ length: 100 }, () => Buffer.alloc(100_000))));
  let readBytes = 0;
  const source: SocketSource = {
    read: () => new Uint8Array(0),
    readInto(target, at, length) {
      const count = bytes.copy(target, at, readBytes, readBytes + length);
      readBytes += count;
      return count;
    },
  };
  const capacities = new Set<number>();
  for (;;) {
    input.receiveInPlace(input.read(source, 16_384));
    if (decoder.next(arena, input.end) === REQUEST) break;
    input.bufferRemainder();
    capacities.add(input.capacityBytes);
  }
  expect(decoder.argc).toBe(100);
  expect(capacities.size).toBeLessThan(12);
});
