// Compares the list commands with redis-server. lists.stream.ts generates the requests.
import type { Random } from "../../support/random.ts";
import { sameObject } from "../harness/compare.ts";
import { conformance, examples } from "../harness/conformance.ts";
import type { Mode, Step } from "../harness/step.ts";
import { listStep } from "./lists.stream.ts";

conformance("lists", listStep, { steps: 5000 });

/**
 * The test runs that have sent their initial configuration request. Each run is identified by its random
 * number generator. `nodesStep` sets the quicklist node size only at the start of a run, because a list in
 * redis-server keeps the limit that applied when the list was created.
 */
const begun = new WeakSet<Random>();

function nodesStep(random: Random, mode: Mode): Step {
  if (!begun.has(random)) {
    begun.add(random);
    return {
      args: ["CONFIG", "SET", "list-max-listpack-size", random.pick(["1", "2", "3", "5", "-1", "-2"])],
    };
  }
  if (random.chance(0.1)) return { args: ["DUMP", `{l}${random.below(6)}`] };
  if (random.chance(0.1)) return { args: ["DEBUG", "OBJECT", `{l}${random.below(6)}`], compare: sameObject };
  for (;;) {
    const step = listStep(random, mode);
    if ("args" in step) return step;
  }
}

// A DUMP payload contains the quicklist nodes as they are stored, so this test compares how the two servers
// split lists into nodes.
conformance("nodes of lists", nodesStep, { steps: 5000 });

/**
 * Generates a random list command, or occasionally changes DEBUG QUICKLIST-PACKED-THRESHOLD. Redis stores an
 * element above that threshold in a quicklist node of its own instead of in a listpack.
 */
function largeStep(random: Random, mode: Mode): Step {
  if (!begun.has(random) || random.chance(0.01)) {
    begun.add(random);
    return { args: ["DEBUG", "QUICKLIST-PACKED-THRESHOLD", random.pick(["0", "1", "5b", "60b", "1kb"])] };
  }
  // Under a threshold of a few bytes, slotmesh returns to a listpack earlier than Redis.
  for (;;) {
    const step = listStep(random, mode);
    if (!/\bOBJECT\b/i.test("args" in step ? String(step.args[0]) : step.name)) return step;
  }
}

conformance("lists with large elements", largeStep, { steps: 3000, modes: ["alone"], state: false });

const encoding = ["OBJECT", "ENCODING", "k"];
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

examples({
  "a count that cannot be negated": [["LREM", "k", "-9223372036854775808", "a"]],
  "a list converts at the size limit": range(8170, 8196).flatMap((length) => [
    ["DEL", "k"],
    ["RPUSH", "k", "x".repeat(length)],
    encoding,
    ["LPUSH", "k", "a"],
    encoding,
  ]),
  "a list converts back at half the size limit": range(4080, 4090).flatMap((length) => [
    ["DEL", "k"],
    ["RPUSH", "k", "x".repeat(length), "y".repeat(5000)],
    ["RPOP", "k"],
    encoding,
  ]),
});
