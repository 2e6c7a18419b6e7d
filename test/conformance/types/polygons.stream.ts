// Generates random polygon searches, which only Valkey has.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { by, key, order, position } from "./geo.stream.ts";
import { nearDistances } from "../harness/compare.ts";
import type { Step } from "../harness/step.ts";
import { mixCase } from "../harness/values.ts";

/** Returns a polygon in a town or on a continent. Valkey can miss members of a polygon that spans the map. */
function polygon(random: Random): readonly Argument[] {
  const [west, south, size] = random.chance(0.6)
    ? [13.36, 38.11, 0.12]
    : [random.between(-180, 120), random.between(-70, 10), 60];
  const count = random.pick([3, 3, 4, 5, 8, 63, 64, 65, 130]);
  const vertex = (): string[] => [west, south].map((start) => (start + random.unit() * size).toFixed(6));
  const values = [count, ...Array.from({ length: count }, vertex).flat()];
  if (random.chance(0.05)) values[0] = random.pick([-1, 0, 2, 3, count + 1, 2 ** 31, "x"]);
  if (random.chance(0.05)) values[random.between(1, 6)] = random.pick(["181", "x", "inf", "nan", ""]);
  return [mixCase(random, "bypolygon"), ...values];
}

function search(random: Random): readonly Argument[] {
  const extra = random.chance(0.1) ? random.pick([polygon(random), by(random), ["FROMLONLAT", 1, 2]]) : [];
  return random.shuffle([polygon(random), order(random), extra]).flat();
}

/** WITHCOORD is left out, because Valkey formats coordinates like Redis 7.0. */
export function polygonStep(random: Random): Step {
  // Valkey rejects hexadecimal coordinates.
  const member = (): Argument[] => [...position(random).map(Number), `m${random.below(300)}`];
  const details = ["WITHDIST", "WITHHASH"].filter(() => random.chance(0.4));
  const args = random.weighted<readonly Argument[]>([
    [6, () => ["GEOADD", key(random), ...Array.from({ length: 10 }, member).flat()]],
    [10, () => ["GEOSEARCH", key(random), ...search(random), ...details]],
    [1, () => ["GEOSEARCHSTORE", random.pick([key(random), "{g}result"]), key(random), ...search(random)]],
    [0.1, () => ["SET", "{g}text", "x"]],
  ]);
  return { args, ...(args.includes("WITHDIST") && { compare: nearDistances }) };
}
