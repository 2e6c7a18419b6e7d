// Runs consecutive seeds of the whole-node simulator and prints the failures and a summary.
//
//   bun run simulate [bucket | barrier] [count] [first seed]
//
// With a count of 1, it also prints the whole log. Without a first seed, it picks a fresh one.
import { chooseEngine } from "../../../../src/engine/binary.ts";
import { pickSeed } from "../../../support/random.ts";
import { Simulation } from "../../io/simulation.ts";
import { runBarrierChecks } from "../barrier/run.ts";
import { runWithBucket } from "../bucket/run.ts";
import { type Counts, runChaos } from "./run.ts";

const RUNS = new Map([
  ["bucket", runWithBucket],
  ["barrier", runBarrierChecks],
]);
const run = RUNS.get(process.argv[2] ?? "") ?? runChaos;
const args = process.argv.slice(run === runChaos ? 2 : 3);
const [count = 100, first = pickSeed()] = args.map(Number);
if (args.length > 2 || !args.every((arg) => /^\d+$/.test(arg)) || count === 0) {
  console.error(
    "usage: bun run simulate [bucket | barrier] [COUNT] [FIRST_SEED]\n       bun run simulate exhaustive [options]",
  );
  process.exit(2);
}
const counts: Counts = {};
let [failed, virtualMs, digest] = [0, 0, 0];
chooseEngine("debug");
for (let seed = first; seed < first + count; seed++) {
  const sim = new Simulation(seed);
  let failure: string | undefined;
  try {
    sim.run(() => run(sim, counts));
  } catch (error) {
    failed++;
    failure = ((error as Error).cause as Error).message;
  }
  if (count === 1) console.log(sim.lines.join("\n"));
  if (failure !== undefined) console.log(`seed ${seed} failed: ${failure.replaceAll("\n", "\n  ")}`);
  virtualMs += sim.nowMs;
  ({ digest } = sim);
}
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
console.log(JSON.stringify(counts));
console.log(
  `seeds ${first} to ${first + count - 1}: ${seconds(virtualMs)} simulated in ${seconds(performance.now())}`,
);
console.log(`digest of the last run: ${digest.toString(16)}`);
console.log(`${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
