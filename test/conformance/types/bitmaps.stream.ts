// Generates random bitmap commands with all their options, for bitmaps.test.ts. The commands use a few
// strings whose lengths are near machine word sizes and BITOP's chunk size.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { around, INTEGERS, integer } from "../harness/sizes.ts";
import type { Mode, Step } from "../harness/step.ts";
import { mangle, mixCase } from "../harness/values.ts";

/** String lengths in bytes, around the word sizes and around the chunk size of BITOP. */
const LENGTHS = [0, ...around(1, 8, 16, 32, 44, 64, 256, 8192, 16384, 65536)];

const key = (random: Random): string =>
  random.weighted([
    [12, () => `{b}${random.below(5)}`],
    [1, () => "{b}missing"],
    [1, () => "{b}list"],
  ]);

/** Returns a random string: all zeros or all ones with up to two bits flipped, or random bytes. */
function bits(random: Random): Buffer {
  const length = random.weighted([
    [6, () => random.between(0, 70)],
    [2, () => random.pick(LENGTHS.filter((size) => size < 300))],
    [1, () => random.pick(LENGTHS)],
  ]);
  const fill = random.pick([0, 255, -1]);
  if (fill < 0) return random.bytes(length);
  const bytes = Buffer.alloc(length, fill);
  if (length === 0) return bytes;
  for (let i = random.below(3); i > 0; i--) bytes[random.below(length)]! ^= 1 << random.below(8);
  return bytes;
}

/**
 * Returns a bit offset. Huge offsets are used only if they are invalid, so that no string grows very large.
 */
function offset(random: Random): string {
  return random.weighted([
    [12, () => String(random.between(0, 600))],
    [2, () => String(random.pick(LENGTHS) * 8 + random.between(-1, 1))],
    [1, () => random.pick(["-1", "4294967296", "9223372036854775807", "x", "", "1.0", "+1", "#1", "#"])],
  ]);
}

const end = (random: Random): string =>
  random.weighted([
    [8, () => String(random.between(-80, 80))],
    [4, () => String(random.between(-600, 600))],
    [1, () => random.pick(INTEGERS)],
    [0.5, () => random.pick(["x", "", "1.5", "9223372036854775808"])],
  ]);

const unit = (random: Random): string => mixCase(random, random.pick(["bit", "byte", "bit", "byte", "bits"]));

function range(random: Random): string[] {
  return [end(random), end(random), unit(random)].slice(0, random.pick([0, 1, 2, 2, 3, 3, 3]));
}

const type = (random: Random): string =>
  random.weighted([
    [10, () => `${random.pick(["i", "u"])}${random.between(1, 63)}`],
    [3, () => random.pick(["i1", "u1", "i2", "i8", "u8", "i63", "u63", "i64"])],
    [0.3, () => random.pick(["u64", "i65", "i0", "u0", "x8", "", "i", "u-1", "i08", "I8"])],
  ]);

/** Returns a value or increment for BITFIELD, often at the limit of an integer width. */
const amount = (random: Random): string =>
  random.weighted([
    [3, () => String(random.between(-300, 300))],
    [4, () => random.pick(INTEGERS)],
    [1, () => integer(random)],
    [0.1, () => random.pick(["x", "", "1.5"])],
  ]);

const fieldOffset = (random: Random): string =>
  random.weighted([
    [6, () => offset(random)],
    [4, () => `#${random.between(0, 9)}`],
    [0.2, () => random.pick(["#-1", "#x", "#", "##1", "#9223372036854775807"])],
  ]);

function fields(random: Random, writes: boolean): string[] {
  const list: string[] = [];
  for (let count = random.pick([0, 1, 1, 2, 3, 6]); count > 0; count--) {
    const word = random.pick(writes ? ["get", "set", "incrby", "incrby", "overflow"] : ["get", "get", "get", "overflow"]); // prettier-ignore
    list.push(mixCase(random, word));
    if (word === "overflow")
      list.push(mixCase(random, random.pick(["wrap", "sat", "fail", "sat", "fail", random.chance(0.1) ? "no" : "wrap"]))); // prettier-ignore
    else list.push(type(random), fieldOffset(random), ...(word === "get" ? [] : [amount(random)]));
  }
  return list;
}

function operation(random: Random): readonly Argument[] {
  const word = random.chance(0.02)
    ? "nand"
    : random.pick(["and", "or", "xor", "not", "diff", "diff1", "andor", "one"]);
  const count = word === "not" && random.chance(0.9) ? 1 : random.pick([1, 2, 2, 3, 4, 20]);
  return ["BITOP", mixCase(random, word), key(random), ...Array.from({ length: count }, () => key(random))];
}

export function bitmapStep(random: Random, _mode: Mode): Step {
  const args = random.weighted<readonly Argument[]>([
    [10, () => ["SET", `{b}${random.below(5)}`, bits(random)]],
    [2, () => ["SET", `{b}${random.below(5)}`, integer(random)]],
    [10, () => ["SETBIT", key(random), offset(random), random.pick(["0", "1", "1", "0", random.chance(0.1) ? "2" : "1"])]],
    [8, () => ["GETBIT", key(random), offset(random)]],
    [16, () => ["BITCOUNT", key(random), ...range(random)]],
    [20, () => ["BITPOS", key(random), random.pick(["0", "1", "0", "1", random.chance(0.1) ? "2" : "1"]), ...range(random)]],
    [16, () => operation(random)],
    [20, () => ["BITFIELD", key(random), ...fields(random, true)]],
    [6, () => ["BITFIELD_RO", key(random), ...fields(random, random.chance(0.1))]],
    [8, () => ["GET", key(random)]],
    [3, () => ["OBJECT", "ENCODING", key(random)]],
    [2, () => ["DEL", `{b}${random.below(5)}`]],
    [1, () => ["EXPIRE", key(random), "100000"]],
    [0.5, () => ["RPUSH", "{b}list", "x"]],
  ]); // prettier-ignore
  return { args: mangle(random, args) };
}
