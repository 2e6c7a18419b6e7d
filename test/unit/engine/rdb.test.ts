// Tests the engine's CRC-64, and its DUMP and RESTORE of string values, including LZF compression and corrupt
// payloads.
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { LARGEST_STRING } from "../../../assembly/abi.ts";
import { LOOKUP_NO_TOUCH, Keys } from "../../../src/engine/keys.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { rdbLength } from "../../../src/rdb/writer.ts";
import type { Slice } from "../../../src/resp/reply.ts";
import { type Random, seeded } from "../../support/random.ts";
import { plainCrc64, plainDecompress } from "../../support/rdb/rdbcodec.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { Budgets, readAll } from "../../support/rdb/restores.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const bytes = (value: string): Uint8Array => Buffer.from(value, "latin1");

class Fixture {
  readonly memory = new Memory({ seed: [1, 2, 3, 4] });
  readonly keys = new Keys(this.memory, () => 0.5);
  readonly rdb = new Rdb(this.memory);
  readonly #budgets = new Budgets();

  /** Copies bytes into engine memory, like a request's argument. */
  slice(value: Uint8Array): Slice {
    const ptr = this.memory.alloc(Math.max(value.length, 1));
    this.memory.bytes.set(value, ptr);
    return { ptr, length: value.length };
  }

  free(slice: Slice): void {
    this.memory.free(slice.ptr);
  }

  dump(value: Uint8Array): Uint8Array {
    const key = this.slice(bytes("key"));
    this.keys.setString(key, value);
    const dumped = this.memory.copy(this.rdb.dump(key, LOOKUP_NO_TOUCH) as Slice);
    this.free(key);
    return dumped;
  }

  restore(dumped: Uint8Array, budgetBytes = this.#budgets.next()): Uint8Array {
    const slice = this.slice(dumped);
    const key = this.slice(bytes("restored"));
    try {
      readAll(this.rdb.beginRestore(key, slice, 0), budgetBytes).store(0);
      return this.memory.copy(this.keys.string(key) as Slice);
    } finally {
      this.free(slice);
      this.free(key);
    }
  }
}

describe("the engine's CRC-64", () => {
  test("returns the published check value", () => {
    expect(new Fixture().rdb.crc64(0n, bytes("123456789"))).toBe(0xe9c6d914c4b8d9can);
  });

  test("matches the reference implementation, incrementally, for bytes inside and outside engine memory", async () => {
    const { rdb, memory } = new Fixture();
    const buffer = memory.alloc(4096);
    const check = (data: Uint8Array, cut: number, shift: number): void => {
      const expected = plainCrc64(0n, data);
      const at = Math.min(cut, data.length);
      expect(rdb.crc64(rdb.crc64(0n, data.subarray(0, at)), data.subarray(at))).toBe(expected);
      memory.bytes.set(data, buffer + shift);
      expect(rdb.crc64(0n, memory.bytes.subarray(buffer + shift, buffer + shift + data.length))).toBe(
        expected,
      );
    };
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 400 }), fc.nat(400), fc.nat(9), check));
  });

  test("matches the reference implementation around the sizes at which its method changes", () =>
    seeded((random) => {
      const fixture = new Fixture();
      for (const around of [2048, 8192, 8192 + 1024, 2 * 8192 + 1024, 50_000]) {
        for (const length of [-17, -16, -1, 0, 1, 15, 16].map((offset) => around + offset)) {
          const data = random.bytes(length);
          const start = random.bytes(8).readBigUInt64LE();
          const expected = plainCrc64(start, data);
          const { ptr } = fixture.slice(data);
          expect(fixture.rdb.crc64(start, fixture.memory.bytes.subarray(ptr, ptr + length))).toBe(expected);
          expect(fixture.rdb.crc64(start, data)).toBe(expected);
        }
      }
    }));
});

describe("LZF decompression", () => {
  test("matches the reference implementation for any instructions, also if they are cut off or reach too far", () =>
    seeded((random) => {
      const { rdb } = new Fixture();
      for (let i = 0; i < 1500; i++) {
        const packed: number[] = [];
        let length = 0;
        for (let left = random.between(1, 30); left > 0; left--) {
          const isLiteral = length === 0 || random.chance(0.4);
          const size = isLiteral ? random.between(1, 32) : random.between(3, random.pick([8, 20, 264]));
          const back = random.chance(0.01) ? length : random.below(Math.min(length, random.pick([20, 8192])));
          if (isLiteral) packed.push(size - 1, ...random.bytes(size));
          else if (size < 9) packed.push(((size - 2) << 5) | (back >> 8), back & 255);
          else packed.push(0xe0 | (back >> 8), size - 9, back & 255);
          length += size;
        }
        const data = Uint8Array.from(packed);
        const expected = plainDecompress(data, length);
        expect(hex(rdb.decompress(data, length) ?? bytes("corrupt"))).toBe(hex(expected ?? bytes("corrupt")));
        expect(rdb.decompress(data, random.below(length))).toBeUndefined();
        expect(rdb.decompress(data.subarray(0, random.below(data.length)), length)).toBeUndefined();
      }
    }));
});

describe("DUMP payloads", () => {
  test("match Redis's string encodings byte for byte", () => {
    const fixture = new Fixture();
    const body = (value: string): string => hex(fixture.dump(bytes(value)).subarray(0, -10));
    expect(body("")).toBe("0000");
    expect(body("12")).toBe("00c00c");
    expect(body("-128")).toBe("00c080");
    expect(body("128")).toBe("00c18000");
    expect(body("-32769")).toBe("00c2ff7fffff");
    expect(body("2147483647")).toBe("00c2ffffff7f");
    expect(body("2147483648")).toBe(`000a${hex(bytes("2147483648"))}`);
    expect(body("-9223372036854775808")).toBe(`0014${hex(bytes("-9223372036854775808"))}`);
    expect(body("+1")).toBe("00022b31");
    expect(body("a".repeat(20))).toBe(`0014${"61".repeat(20)}`);
    expect(body("a".repeat(21))).toBe("00c30615016161e00a00");
    expect(body("ab".repeat(32)).startsWith("00c3")).toBe(true);
    fixture.rdb.compression = false;
    expect(body("a".repeat(64))).toBe(`004040${"61".repeat(64)}`);
  });

  test("restore to the original value", async () => {
    const fixture = new Fixture();
    const words = fc
      .array(fc.constantFrom("ab", "hello ", "\0\0\0\0", "xyz", "q"), { maxLength: 400 })
      .map((parts) => bytes(parts.join("")));
    const value = fc.oneof(
      fc.uint8Array({ maxLength: 300 }),
      words,
      fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map((n) => bytes(String(n))),
    );
    await fc.assert(
      fc.property(value, (original) => {
        const dumped = fixture.dump(original);
        expect(hex(fixture.restore(dumped))).toBe(hex(original));
      }),
      { numRuns: 1000 },
    );
  });

  test("of long compressible values can be decompressed by the reference LZF implementation", () => {
    const fixture = new Fixture();
    const value = Buffer.alloc(300_000, "the quick brown fox jumps over the lazy dog. ");
    for (let i = 0; i < value.length; i += 1000) value[i] = (i * 7) & 255;
    const dumped = fixture.dump(value);
    expect([dumped[0], dumped[1], (dumped[2] as number) >> 6, dumped[4]]).toEqual([0, 0xc3, 1, 0x80]);
    const packed = (((dumped[2] as number) & 63) << 8) | (dumped[3] as number);
    expect(new DataView(dumped.buffer, dumped.byteOffset).getUint32(5)).toBe(value.length);
    expect(hex(plainDecompress(dumped.subarray(9, 9 + packed), value.length) as Uint8Array)).toBe(hex(value));
    expect(hex(fixture.restore(dumped))).toBe(hex(value));
  });

  test("with LZF back-references of every distance and length restore correctly, at or before the end of the value", () => {
    const fixture = new Fixture();
    const compressed = (packed: readonly number[], size: number): Uint8Array =>
      payload([0, 0xc3, 0x80, 0, 0, 0, packed.length, 0x80, 0, 0, size >> 8, size & 255, ...packed]);
    const head = Array.from({ length: 40 }, (_, i) => 200 - i * 3);
    for (let back = 1; back <= head.length; back++) {
      for (let count = 3; count <= 264; count += count < 80 || count > 255 ? 1 : 25) {
        for (const tail of [0, 1, 14, 15, 16]) {
          const match = count < 9 ? [(count - 2) << 5, back - 1] : [7 << 5, count - 9, back - 1];
          const literals = tail === 0 ? [] : [tail - 1, ...head.slice(0, tail)];
          const packed = [31, ...head.slice(0, 32), 7, ...head.slice(32), ...match, ...literals];
          const size = head.length + count + tail;
          const expected = hex(plainDecompress(Uint8Array.from(packed), size)!);
          if (hex(fixture.restore(compressed(packed, size))) !== expected)
            throw new Error(
              `wrong result for a match of length ${count} at distance ${back}, followed by ${tail} literals`,
            );
        }
      }
    }
  });

  test("are rejected if truncated, modified, or of a newer RDB version", () => {
    const fixture = new Fixture();
    const good = fixture.dump(bytes("some value"));
    const rejected = "ERR DUMP payload version or checksum are wrong";
    for (let length = 0; length < good.length; length++) {
      expect(() => fixture.restore(good.slice(0, length))).toThrow(rejected);
    }
    for (let at = 0; at < good.length; at++) {
      const changed = good.slice();
      changed[at] = (changed[at] as number) ^ 0x40;
      expect(() => fixture.restore(changed)).toThrow(rejected);
    }
    for (const version of [16, 79, 81])
      expect(() => fixture.restore(payload([0, 1, 97], version))).toThrow(rejected);
    for (const version of [1, 15, 80]) expect(hex(fixture.restore(payload([0, 1, 97], version)))).toBe("61");
  });

  test("are rejected if the footer is valid but the body is malformed", () => {
    const fixture = new Fixture();
    const malformed = [[], [0], [6, 1], [7, 1], [8, 1], [99, 1, 97], [0, 5, 97], [0, 0x80, 1], [0, 0x82], [0, 0xc4, 0], [0, 0xc2, 1, 2], [0, 0xc3, 4, 9]]; // prettier-ignore
    for (const value of malformed)
      expect(() => fixture.restore(payload(value))).toThrow("ERR Bad data format");
    expect(() => fixture.restore(payload([0, 0x81, 0, 0, 0, 1, 0, 0, 0, 0, 97]))).toThrow(
      "ERR Bad data format",
    );
  });

  test("that are loaded incrementally are rejected if an element exceeds the maximum string length", () => {
    const fixture = new Fixture();
    const [limit, beyond] = [rdbLength(LARGEST_STRING), rdbLength(LARGEST_STRING + 1)];
    const far = [0x81, 0, 0, 0, 1, 0, 0, 0, 0];
    const begin = (type: number, value: readonly number[]): number => {
      const incoming = fixture.rdb.incoming(Uint8Array.of(107), type, 0, true, (code) => {
        throw new Error(`refused ${code}`);
      });
      incoming.feed(Uint8Array.from(value));
      const { needed } = incoming;
      incoming.abandon();
      return needed;
    };
    // Each pair is an RDB type and the bytes that precede the first string length. The last three types store
    // the whole value as one string.
    for (const [type, head] of [
      [1, [1]],
      [2, [1]],
      [4, [1]],
      [5, [1]],
      [4, [1, 1, 97]],
      [18, [1, 2]],
      [16, []],
      [11, []],
      [17, []],
    ] as const) {
      expect(begin(type, [...head, ...limit])).toBeGreaterThanOrEqual(LARGEST_STRING);
      for (const length of [beyond, far, [0xc3, ...beyond, 5], [0xc3, 0x80, 0, 0x80, 0, 0, ...beyond]])
        expect(() => begin(type, [...head, ...length])).toThrow("refused");
    }
  });

  test("with corrupt LZF data are handled safely", async () => {
    const fixture = new Fixture();
    fixture.restore(payload([0, 1, 97])); // includes the first key's allocations in the baseline
    const used = fixture.memory.usedBytes;
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.nat(3000), (packed, length) => {
        const value = [0, 0xc3, packed.length, 0x40 | (length >> 8), length & 255, ...packed];
        const expected = plainDecompress(packed, length);
        let found: Uint8Array | undefined;
        try {
          found = fixture.restore(payload(value));
        } catch (error) {
          expect(String(error)).toContain("Bad data format");
        }
        // The reference decompressor reads zeros past the end of its input, so it is more lenient than the
        // engine. The engine must reject everything that the reference rejects.
        if (expected === undefined) expect(found).toBeUndefined();
        else if (found !== undefined) expect(hex(found)).toBe(hex(expected));
      }),
      { numRuns: 3000 },
    );
    expect(() => fixture.restore(payload([0, 0xc3, 2, 0x80, 0xff, 0xff, 0xff, 0xff, 0, 97]))).toThrow(
      "Bad data format",
    );
    expect(fixture.memory.usedBytes - used).toBeLessThan(200_000);
  });
});

describe("long strings", () => {
  /** Returns one compressible and one incompressible string. */
  const texts = (random: Random, length: number): Buffer[] => [
    Buffer.from(
      Array.from({ length: length / 8 + 2 }, () => `${random.below(50)} words `)
        .join("")
        .slice(0, length),
    ),
    random.bytes(length),
  ];

  test("survive DUMP and RESTORE with any step budget", async () => {
    await seeded((random) => {
      const fixture = new Fixture();
      for (const length of [65_535, 65_536, 65_537, 65_540, 200_000]) {
        for (const text of texts(random, length))
          for (const compression of [true, false]) {
            fixture.rdb.compression = compression;
            const dumped = fixture.dump(text);
            for (const budget of [700, 16_384, 100_000, 2 ** 31])
              expect(Buffer.from(fixture.restore(dumped, budget)).equals(text)).toBe(true);
          }
      }
    });
  });

  test("that are corrupt give the same result whether restored at once or in steps", async () => {
    await seeded((random) => {
      const fixture = new Fixture();
      const crc = (start: bigint, part: Uint8Array): bigint => fixture.rdb.crc64(start, part);
      for (const text of texts(random, 80_000)) {
        const value = fixture.dump(text).subarray(0, -10);
        for (let i = 0; i < repetitions(15, 300); i++) {
          const bad = Buffer.from(value);
          const at = random.below(random.pick([12, bad.length]));
          bad[at] = random.below(256);
          const cut = random.chance(0.3) ? bad.subarray(0, random.below(bad.length)) : bad;
          if (cut[0] !== 0) continue;
          const dumped = payload(cut, 10, crc);
          const outcomes = [2 ** 31, 5000].map((budget) => {
            try {
              return hex(fixture.restore(dumped, budget));
            } catch (error) {
              if (!(error instanceof ReplyError)) throw error;
              return error.message;
            }
          });
          expect(outcomes[1]).toBe(outcomes[0]!);
        }
      }
    });
  });
});
