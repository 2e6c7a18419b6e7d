// Compares the two implementations of RESTORE: the fast path in the WebAssembly engine, and the TypeScript
// handler. For any request, both must give the same reply, store the same value and propagate the same
// commands. The fast path must handle ordinary requests without falling back to the handler.
import { describe, expect, test } from "bun:test";
import * as abi from "../../../../assembly/abi.ts";
import { InProcess, type InProcessOptions } from "../../../support/engine/inprocess.ts";
import { type Random, seeded } from "../../../support/random.ts";
import {
  hashForms,
  listForms,
  listpack,
  payload,
  setForms,
  string,
  zsetForms,
} from "../../../support/rdb/rdbforms.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { type Argument, plain } from "../../../support/resp.ts";
import { failOnReply } from "../../../support/unexpected.ts";

const NOW = 1_700_000_000_000;
/** Maximum payload size for the fast path, in bytes. */
const MAX_FAST_PATH_BYTES = 65_536;

class Both {
  readonly engine: InProcess;
  readonly handler: InProcess;

  constructor(options: InProcessOptions = {}) {
    this.engine = new InProcess({ nowMs: NOW, ...options, shortcuts: true });
    this.handler = new InProcess({ nowMs: NOW, ...options });
  }

  each(work: (side: InProcess) => void): void {
    work(this.engine);
    work(this.handler);
  }

  run(...request: readonly Argument[]): string {
    const left = this.engine.fallbackCount;
    const [found, expected] = [this.engine, this.handler].map((side) => {
      const { reply, records } = side.run(...request);
      return JSON.stringify({ reply: plain(reply.value), records, ...this.#state(side) });
    });
    this.#expectUnmodified(request);
    if (found !== expected) {
      const shown = request.map((part) =>
        typeof part === "object" ? Buffer.from(part).toString("hex") : part,
      );
      expect({ shown, left: this.engine.fallbackCount > left, found }).toEqual({
        shown,
        left: false,
        found: expected!,
      });
    }
    return found!;
  }

  /** Like `run`, but fails if the reply is an error. */
  must(...request: readonly Argument[]): void {
    const found = this.run(...request);
    if (found.startsWith('{"reply":"-')) failOnReply(found, request);
  }

  /** Restores a valid payload and checks that the fast path did not fall back to the handler. */
  restore(value: Uint8Array, ...more: readonly Argument[]): void {
    const { fallbackCount } = this.engine;
    expect(this.run("RESTORE", "k", more[0] ?? "0", value, ...more.slice(1))).toContain('"OK"');
    expect(this.engine.fallbackCount).toBe(fallbackCount);
  }

  /**
   * Checks that the request's bytes were not modified. The fallback to the handler and the propagation to
   * replicas read those bytes again.
   */
  #expectUnmodified(request: readonly Argument[]): void {
    const [engine, handler] = [this.engine, this.handler].map((side) => side.isAsSent(request));
    if (!engine || !handler) expect({ engine, handler }).toEqual({ engine: true, handler: true });
  }

  #state(side: InProcess): object {
    const { memory } = side;
    const key = memory.alloc(1);
    memory.bytes[key] = 107;
    const counted = [abi.STATE_HITS, abi.STATE_MISSES].map((at) => memory.getF64(at));
    const found = memory.wasm.typeAndEncodingOf(key, 1, abi.LOOKUP_PEEK);
    const state = {
      counted,
      found,
      size: side.keys.databases.size(),
      clock: memory.wasm.clockOf(key, 1, abi.LOOKUP_NO_TOUCH),
      expiry: memory.wasm.expireAtOf(key, 1, abi.LOOKUP_PEEK),
      value:
        found === 0
          ? ""
          : Buffer.from(memory.copy(side.rdb.dump({ ptr: key, length: 1 }, abi.LOOKUP_PEEK)!)).toString(
              "hex",
            ),
    };
    memory.free(key);
    return state;
  }
}

const latin = (text: string): number[] => [...Buffer.from(text, "latin1")];
const stringPayload = (text: string): Uint8Array => payload([0, ...string(latin(text))]);
const names = (count: number, length = 5): string[] =>
  Array.from({ length: count }, (_, i) => String(i).padStart(length, "m"));
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i * 3));
const pairs = (all: readonly string[]): (readonly [string, string])[] =>
  all.map((name) => [name, `v${name}`]);
const scored = (all: readonly string[]): (readonly [string, number])[] => all.map((name, i) => [name, i / 2]);

function dumpOf(side: InProcess): Uint8Array {
  const { value } = side.run("DUMP", "k").reply;
  if (value.kind !== "bulk") throw new Error("DUMP did not return a payload");
  return Uint8Array.from(value.bytes);
}

/** Returns small payloads of several types, RDB encodings and in-memory encodings. */
function smallPayloads(): Uint8Array[] {
  const made = new InProcess();
  const dumps = [
    ["SET", "some value"], ["SET", "12"], ["SET", "-129"], ["SET", "40000"], ["SET", "99999999999"], ["SET", "ab".repeat(30)],
    ["RPUSH", "a", "1", "300"], ["SADD", "1", "2", "70000"], ["SADD", "x", "y"], ["HSET", "f", "v", "g", "7"], ["ZADD", "1", "a", "2.5", "b"],
  ].map(([name, ...rest]) => {
    made.must("DEL", "k");
    made.run(name!, "k", ...rest);
    return dumpOf(made);
  }); // prettier-ignore
  const forms = [
    ...setForms(["a", "b"]),
    ...setForms(["1", "2"]),
    ...hashForms(pairs(["f", "g"])),
    ...zsetForms(scored(["a", "b"])),
    ...listForms(["a", "1"]),
  ];
  return [...dumps, ...forms.map((form) => payload(form))];
}

describe("RESTORE's fast path and handler agree", () => {
  test("on strings and integers around every encoding boundary", () => {
    const both = new Both();
    const edges = [7n, 8n, 15n, 16n, 31n, 32n, 53n, 63n].flatMap((bits) =>
      [-1n, 0n, 1n].map((by) => 2n ** bits + by),
    );
    const texts = [...edges, ...edges.map((n) => -n)].map(String);
    texts.push("0", "-0", "007", "+1", " 1", "1.5", "18446744073709551616", "9".repeat(20), "9".repeat(21));
    for (const length of [0, 1, 2, 11, 12, 19, 20, 21, 22, 43, 44, 45, 46, 63, 64, 65, 255, 256, 16_383, 16_384, 30_000])
      texts.push("x".repeat(length), Buffer.from(Array.from({ length }, (_, i) => (i * i * 7) & 255)).toString("latin1")); // prettier-ignore
    const writer = new InProcess();
    for (const text of texts) {
      writer.must("SET", "k", Buffer.from(text, "latin1"));
      for (const value of [dumpOf(writer), stringPayload(text)]) {
        both.restore(value);
        both.restore(value, "5000", "REPLACE");
        both.must("DEL", "k");
        both.restore(value, "5000");
        both.must("DEL", "k");
      }
    }
  });

  test("on compressed strings that decompress to integers or to long values", () => {
    const both = new Both();
    for (const [packed, size] of [
      [[0, 49, 0x20, 0], 4],
      [[0, 49, 0xe0, 8, 0], 18],
      [[0, 49, 0xe0, 10, 0], 20],
      [[0, 49, 0xe0, 11, 0], 21],
      [[0, 120, ...Array.from({ length: 300 }, () => [0xe0, 255, 0]).flat()], 1 + 300 * 264],
    ] as const) {
      const { length } = packed;
      const head = [
        0xc3,
        0x40 | (length >> 8),
        length & 255,
        0x80,
        0,
        size >> 16,
        (size >> 8) & 255,
        size & 255,
      ];
      both.restore(payload([0, ...head, ...packed]));
      both.must("DEL", "k");
    }
  });

  test("on payloads around the size limit of the fast path", () => {
    const both = new Both();
    const head = stringPayload("x".repeat(20_000)).length - 20_000;
    for (const size of [MAX_FAST_PATH_BYTES - 1, MAX_FAST_PATH_BYTES]) {
      both.restore(stringPayload("x".repeat(size - head)));
      both.must("DEL", "k");
    }
    expect(
      both.run("RESTORE", "k", "0", stringPayload("x".repeat(MAX_FAST_PATH_BYTES + 1 - head))),
    ).toContain('"OK"');
    expect(both.engine.fallbackCount).toBe(1);
  });

  test("on collections in every RDB encoding, with sizes around the encoding thresholds", () => {
    const both = new Both();
    const limits = [64, 65].map((length) => names(3, length));
    for (const all of [names(1), names(2), names(127), names(128), names(129), ...limits]) {
      for (const form of [
        ...setForms(all),
        ...hashForms(pairs(all)),
        ...zsetForms(scored(all)),
        ...listForms(all),
      ]) {
        both.restore(payload(form));
        both.restore(payload(form), "77", "replace");
        both.must("DEL", "k");
      }
    }
    for (const count of [1, 511, 512, 513]) {
      for (const form of [...setForms(numbers(count)), ...listForms(numbers(count))]) {
        both.restore(payload(form));
        both.must("DEL", "k");
      }
    }
  });

  test("on corrupt and truncated payloads, with and without a matching checksum", () => {
    const both = new Both();
    for (const value of smallPayloads()) {
      for (let at = 0; at < value.length; at++) {
        for (const bit of [1, 0x40, 0x80]) {
          const wrong = Uint8Array.from(value);
          wrong[at]! ^= bit;
          expect(both.run("RESTORE", "k", "0", wrong)).toContain("checksum are wrong");
          if (at < value.length - 10) void both.run("RESTORE", "k", "0", payload(wrong.subarray(0, -10)));
          both.must("DEL", "k");
        }
      }
      for (let length = 0; length < value.length; length++) {
        void both.run("RESTORE", "k", "0", value.subarray(0, length));
        if (length < value.length - 10)
          void both.run("RESTORE", "k", "0", payload(value.subarray(0, length), length % 14));
        both.must("DEL", "k");
      }
    }
  });

  /** Returns a listpack whose header has the element count 65535, which means unknown. */
  const uncounted = (elements: readonly string[]): number[] => listpack(elements).fill(255, 4, 6);
  const node = (bytes: readonly number[]): number[] => [2, ...string(bytes)];
  const short = ["a", "1"];
  const long = names(200, 9);
  const many = Array.from({ length: 70_000 }, (_, i) => String(i % 100));
  /**
   * Each test case has a valid payload and a damaged variant. The damage is at the end, so RESTORE rejects
   * the variant only after reading the rest.
   */
  const uncountedForms: readonly (readonly [what: string, value: number[], damaged: number[]])[] = [
    ["a short list", [18, 1, ...node(uncounted(short))], [18, 2, ...node(uncounted(short))]],
    ["a long list", [18, 1, ...node(uncounted(long))], [18, 2, ...node(uncounted(long))]],
    [
      "a list with two nodes",
      [18, 2, ...node(uncounted(short)), ...node(uncounted(["b"]))],
      [18, 3, ...node(uncounted(short)), ...node(uncounted(["b"]))],
    ],
    ["a list with many elements", [18, 1, ...node(uncounted(many))], [18, 2, ...node(uncounted(many))]],
    ["a hash", [16, ...string(uncounted(["f", "v"]))], [16, ...string(uncounted(["f", "v", "f", "w"]))]],
    ["a sorted set", [17, ...string(uncounted(["a", "1"]))], [17, ...string(uncounted(["a", "b"]))]],
    ["a set", [20, ...string(uncounted(["a", "b"]))], [20, ...string(uncounted(["a", "a"]))]],
  ];
  for (const [what, value, damaged] of uncountedForms) {
    test(`on ${what} with an unknown listpack element count, and leave the payload unmodified`, () => {
      const both = new Both();
      const { rdb } = both.handler;
      const sent = payload(value, 10, (crc, bytes) => rdb.crc64(crc, bytes));
      const restored = both.run("RESTORE", "k", "5000", sent);
      expect(restored).toContain('"OK"');
      expect(both.engine.fallbackCount).toBe(sent.length > MAX_FAST_PATH_BYTES ? 1 : 0);
      // A replica that applies the propagated command must get the same value.
      const replica = new InProcess({ nowMs: NOW, shortcuts: true });
      const [record] = (JSON.parse(restored) as { records: string[][] }).records;
      const { reply } = replica.run(...record!.map((part) => Buffer.from(part, "latin1")));
      expect(JSON.stringify(plain(reply.value))).toContain('"OK"');
      const [found, expected, other] = [replica, both.engine, both.handler].map(dumpOf);
      expect(found).toEqual(expected!);
      expect(found).toEqual(other!);
      both.must("DEL", "k");
      const wrong = payload(damaged, 10, (crc, bytes) => rdb.crc64(crc, bytes));
      expect(both.run("RESTORE", "k", "5000", wrong)).toContain("Bad data format");
    });
  }

  test("and rejected payloads leak no memory", () => {
    const { engine } = new Both();
    const damaged = smallPayloads().map((value) => payload(value.subarray(0, value.length - 11)));
    const round = (): void => damaged.forEach((value) => void engine.run("RESTORE", "k", "0", value));
    round();
    const used = engine.memory.usedBytes;
    round();
    expect(engine.memory.usedBytes).toBe(used);
    expect(engine.fallbackCount).toBeGreaterThan(2 * damaged.length - 1);
  });

  const ttls = [
    "0", "1", "-1", "-0", "+1", "01", " 1", "", "1.5", "abc", "1000", String(2n ** 52n), String(2n ** 52n + 1n), String(2n ** 53n + 1n),
    String(2n ** 63n - 1n), String(2n ** 63n), String(NOW - 1), String(NOW), String(NOW + 1), String(-(2n ** 63n)),
  ]; // prettier-ignore
  const options: readonly (readonly string[])[] = [
    [], ["REPLACE"], ["ABSTTL"], ["rePLace", "absttl"], ["ABSTTL", "REPLACE"], ["REPLACE", "REPLACE"], ["REPLAC"], ["IDLETIME", "3"],
    ["REPLACE", "FREQ", "9"], ["REPLACE", "x"],
  ]; // prettier-ignore
  const before: readonly (readonly string[])[] = [
    [], ["SET", "k", "v"], ["SET", "k", "v", "PX", "100"], ["HSET", "k", "f", "v"], ["SET", "k", "v", "PXAT", String(NOW + 1)],
  ]; // prettier-ignore

  for (const [what, keep, keepsExpired] of [
    ["a master", abi.EXPIRED_DELETED, false],
    ["a replica", abi.EXPIRED_HIDDEN, true],
    ["a replica applying its master's commands", abi.EXPIRED_ALIVE, true],
  ] as const) {
    test(`on every combination of TTL, options and existing key, on ${what}`, () => {
      const values = [stringPayload("text"), stringPayload("17"), payload(hashForms(pairs(["f"]))[0]!)];
      // Reuse one pair of engines. Once a process has hundreds of engines, creating another engine triggers a
      // garbage collection.
      const both = new Both({ keepsExpired });
      for (const made of before) {
        for (const ttl of ttls) {
          for (const more of options) {
            for (const value of values) {
              both.each(({ memory }) => {
                memory.setU32(abi.STATE_KEEP_EXPIRED, abi.EXPIRED_DELETED);
                memory.setU32(abi.STATE_ACCESS_CLOCK, 1000);
                memory.nowMs = NOW;
              });
              both.must("DEL", "k");
              if (made.length > 0) both.must(...made);
              both.each(({ memory }) => {
                memory.setU32(abi.STATE_KEEP_EXPIRED, keep);
                memory.setU32(abi.STATE_ACCESS_CLOCK, 2000);
                memory.nowMs = NOW + (made.at(-1) === String(NOW + 1) ? 2 : 0);
              });
              void both.run("RESTORE-ASKING", "k", ttl, value, ...more);
            }
          }
        }
      }
    });
  }

  test("under an LFU eviction policy", () => {
    const both = new Both();
    both.each(({ memory }) => {
      memory.setU32(abi.STATE_LFU, 1);
      memory.setU32(abi.STATE_LFU_LOG_FACTOR, 10);
      memory.setU32(abi.STATE_LFU_DECAY_MINUTES, 1);
      memory.setU32(abi.STATE_ACCESS_CLOCK, (500 << 8) | abi.LFU_INITIAL);
    });
    for (const value of [stringPayload("text"), payload(listForms(["a"])[0]!)]) {
      both.restore(value);
      both.restore(value, "0", "REPLACE");
      both.restore(value, "100", "REPLACE");
      both.must("DEL", "k");
    }
  });

  test("on a random sequence of requests", () => {
    seeded((random: Random) => {
      const good = smallPayloads();
      for (let round = 0; round < repetitions(1, 10); round++) {
        const both = new Both();
        for (let i = 0; i < repetitions(150, 300); i++) {
          const value = random.chance(0.8)
            ? random.pick(good)
            : stringPayload(random.bytes(random.below(random.pick([50, 600, 70_000]))).toString("latin1"));
          void both.run("RESTORE", "k", random.pick(ttls), value, ...random.pick(options));
          if (random.chance(0.5)) void both.run(...(random.pick(before.slice(1)) as string[]));
          if (random.chance(0.3)) both.must("DEL", "k");
          both.each(({ memory }) => (memory.nowMs += i % 3));
        }
      }
    });
  });

  test("and a RESTORE that runs out of memory changes nothing", () => {
    const { engine } = new Both({ limitBytes: 6 * 2 ** 20 });
    const restore = (key: string, value: Uint8Array): string =>
      JSON.stringify(plain(engine.run("RESTORE", key, "100", value).reply.value));
    const values = [
      stringPayload("x".repeat(5000)),
      payload(listForms(names(400, 9))[0]!),
      ...smallPayloads(),
    ];
    for (const size of [60_000, 1000, 1])
      for (let i = 0, reply = ""; !reply.includes("OOM"); i++)
        reply = JSON.stringify(plain(engine.run("SET", `${size}:${i}`, "x".repeat(size)).reply.value));
    let refused = 0;
    for (const [i, value] of values.entries()) {
      const keys = engine.keys.databases.size();
      const isDone = !restore(`k${i}`, value).includes("OOM");
      if (!isDone) refused++;
      expect(engine.keys.databases.size()).toBe(keys + (isDone ? 1 : 0));
    }
    expect(refused).toBeGreaterThan(1);
    for (let i = 0; i < 1000; i++) engine.must("DEL", `60000:${i}`, `1000:${i}`);
    for (const [i, value] of values.entries()) expect(restore(`l${i}`, value)).toContain("OK");
  });
});
