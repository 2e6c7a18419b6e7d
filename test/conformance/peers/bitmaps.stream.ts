// Generates random bitmap commands, including the BITOP operations of Redis 8.
import type { Random } from "../../support/random.ts";
import { bitmapStep, key } from "../types/bitmaps.stream.ts";
import type { Mode, Step } from "../harness/step.ts";
import { mangle, mixCase } from "../harness/values.ts";

export function redisBitmapStep(random: Random, mode: Mode): Step {
  if (random.chance(0.8)) return bitmapStep(random, mode);
  const operation = mixCase(random, random.pick(["diff", "diff1", "andor", "one"]));
  const sources = Array.from({ length: random.pick([1, 2, 2, 3, 4, 20]) }, () => key(random));
  return { args: mangle(random, ["BITOP", operation, key(random), ...sources]) };
}
