// Generates random HyperLogLog commands on a few keys of low and high cardinality, and on corrupted
// HyperLogLogs. `hll-sparse-max-bytes` is often set low, so that some keys soon become dense.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import type { Mode, Step } from "../harness/step.ts";
import { mangle, mixCase } from "../harness/values.ts";

const KEYS = 6;
const key = (random: Random): string =>
  random.weighted([
    [20, () => `{h}${random.below(KEYS)}`],
    [1, () => "{h}missing"],
    [1, () => "{h}list"],
    [1, () => "{h}damaged"],
  ]);

function elements(random: Random): Argument[] {
  const count = random.weighted([
    [8, () => random.between(0, 4)],
    [2, () => random.between(5, 60)],
    [0.5, () => 1000],
  ]);
  const range = random.pick([20, 2000, 1_000_000]);
  return Array.from({ length: count }, () =>
    random.chance(0.95) ? `e${random.below(range)}` : random.bytes(random.below(30)),
  );
}

/**
 * Returns a string with a HyperLogLog header and arbitrary registers. The string never ends in the middle of
 * a two-byte XZERO opcode of the sparse encoding. redis-server would read the missing byte from beyond the
 * end of the string, and PFADD would copy that byte into the value.
 */
function damaged(random: Random): Buffer {
  const encoding = random.pick([0, 1, 1, 1, 1, 2, 255]);
  const head = Buffer.concat([Buffer.from("HYLL"), Buffer.of(encoding, 0, 0, 0), random.bytes(8)]);
  head[15] = random.pick([0, 0x80, 0xff]);
  const registers = random.weighted([
    [3, () => Buffer.concat([random.bytes(random.below(40)), Buffer.of(0x80)])],
    [1, () => Buffer.concat([random.bytes(12_287), Buffer.of(0x80)])],
    [1, () => Buffer.alloc(12_288, random.pick([0, 255, 0x81]))],
    [2, () => Buffer.of(0x7f, 0xff)],
    [1, () => Buffer.of(0x7f, 0xff, random.pick([0, 5, 0x80, 0xff]))],
    [2, () => Buffer.of(0x7f, 0xfe, random.between(128, 255))],
    [1, () => Buffer.alloc(random.between(4096, 5000), 0x83 | (random.below(32) << 2))],
  ]);
  return Buffer.concat([head, registers]).subarray(0, random.pick([Infinity, Infinity, Infinity, 15, 16]));
}

/**
 * Returns a request for the key that stores the corrupted HyperLogLog. PFADD gets only one element, because
 * redis-server keeps the elements that it added before it detected the corruption.
 */
function onDamaged(random: Random): readonly Argument[] {
  return random.weighted<readonly Argument[]>([
    [5, () => ["SET", "{h}damaged", damaged(random)]],
    [4, () => ["PFADD", "{h}damaged", `e${random.below(1000)}`]],
    [4, () => ["PFCOUNT", "{h}damaged"]],
    [1, () => ["APPEND", "{h}damaged", "hell!"]],
    [2, () => ["GET", "{h}damaged"]],
  ]);
}

/** Redis's PFCOUNT of one key stores the count in the value. The probe restores those bytes, which later steps compare. */
export function hyperLogLogStep(random: Random, _mode: Mode): Step {
  const args = nextRequest(random);
  if (args.length !== 2 || String(args[0]).toUpperCase() !== "PFCOUNT") return { args };
  return {
    name: args.join(" "),
    async find(client) {
      const { value: cache } = await client.reply("GETRANGE", args[1]!, 8, 15);
      const count = await client.reply(...args);
      if (count.value.kind === "integer" && cache.kind === "bulk")
        await client.must("SETRANGE", args[1]!, 8, cache.bytes);
      return count.raw.toString("latin1");
    },
  };
}

function nextRequest(random: Random): readonly Argument[] {
  if (random.chance(0.15)) return onDamaged(random);
  const several = (): string[] => Array.from({ length: random.pick([1, 1, 2, 3, 8]) }, () => key(random));
  const args = random.weighted<readonly Argument[]>([
    [30, () => ["PFADD", `{h}${random.below(KEYS)}`, ...elements(random)]],
    [2, () => ["PFADD", key(random), `e${random.below(1000)}`]],
    [12, () => ["PFCOUNT", key(random)]],
    [8, () => ["PFCOUNT", ...several()]],
    [10, () => ["PFMERGE", key(random), ...several()]],
    [10, () => ["GET", key(random)]],
    [8, () => ["PFDEBUG", mixCase(random, random.pick(["decode", "encoding", "encoding", "decode", "nosuch"])), key(random)]],
    [1, () => ["PFDEBUG", mixCase(random, random.pick(["todense", "getreg"])), key(random)]],
    [2, () => ["OBJECT", "ENCODING", key(random)]],
    [4, () => ["DEL", `{h}${random.below(KEYS)}`]],
    [1, () => ["EXPIRE", key(random), "100000"]],
    [0.5, () => ["RPUSH", "{h}list", "x"]],
    [0.5, () => ["SET", `{h}${random.below(KEYS)}`, random.pick(["5", "text", ""])]],
    [2, () => ["CONFIG", "SET", "hll-sparse-max-bytes", random.pick(["0", "18", "25", "200", "3000", "3000", "20000"])]],
  ]); // prettier-ignore
  return args[0] === "CONFIG" || args.includes("{h}damaged") ? args : mangle(random, args);
}
