// Generates random connection commands for Redis 8.8.
import type { Random } from "../../support/random.ts";
import { connectionStep } from "../connections/connection.stream.ts";
import { exceptFields } from "../harness/compare.ts";
import type { Mode, Step } from "../harness/step.ts";

const VALUES = ["100000", "0", "-1", "x", "", "a b"];

function newerStep(random: Random): Step {
  const option = random.pick([
    ["KILL", "MAXAGE"],
    ["LIST", "NOSUCH"],
    ["SETINFO", "LIB-NAME"],
    ["SETINFO", "x"],
    ["NO-TOUCH"],
  ]);
  return { args: ["CLIENT", ...option, ...(random.chance(0.9) ? [random.pick(VALUES)] : [])] };
}

export function peerConnectionStep(random: Random, mode: Mode): Step {
  const step = connectionStep(random, mode);
  const name = String(step.args[0]).toUpperCase();
  // Redis 8.8 does not reply to a failed AUTH that follows another request in a pipeline.
  if (name === "AUTH" || random.chance(0.2)) return newerStep(random);
  // Redis 8.8 has a built-in module for vector sets.
  return name === "HELLO" ? { ...step, compare: exceptFields("id", "modules") } : step;
}
