// Runs the soaks: tests with all repetitions and fresh seeds, for a given time. See docs/contributors/soaks.md.
//
//   bun run soak                       lists the soaks
//   bun run soak kills --minutes 30    repeats the files of one soak for 30 minutes
//   bun run soak all                   runs each file of each soak once
import { delimiter, join } from "node:path";
import { PEERS_DIRECTORY } from "./support/peers.ts";
import { type Outcome, TestRunner } from "./support/runner/bun-test.ts";
import { printSummary } from "./support/runner/summary.ts";
import { parseSoakArguments, type SoakRequest, USAGE } from "./support/soak/arguments.ts";
import { DEFAULT_LOOP_MS } from "./support/soak/schedule.ts";
import { SoakRun } from "./support/soak/soak-run.ts";
import { SOAKS } from "./support/soak/table.ts";
import { provideTools } from "./support/tools.ts";

const PROGRESS_MS = 60_000;

function printSoaks(): void {
  const indent = " ".repeat(13);
  console.log(`usage: ${USAGE}\n`);
  for (const { name, summary, needs, overruns } of SOAKS) {
    console.log(name.padEnd(indent.length) + summary);
    if (needs) console.log(`${indent}needs ${needs}`);
    if (overruns) console.log(`${indent}can overrun the deadline: test/${overruns.join(", test/")}`);
  }
  console.log(
    `\nWithout --minutes, each file runs once, and a looping file for ${DEFAULT_LOOP_MS / 60_000} minutes.`,
  );
  console.log("`.ci/run install soak` installs the programs.");
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

function readRequest(): SoakRequest | undefined {
  try {
    return parseSoakArguments(process.argv.slice(2));
  } catch (error) {
    fail(`${(error as Error).message}\nusage: ${USAGE}`);
  }
}

const request = readRequest();
if (request === undefined) {
  printSoaks();
  process.exit(0);
}
const toolsError = provideTools();
if (toolsError !== undefined) fail(toolsError);
// `.ci/run install soak` puts programs here.
process.env["PATH"] = join(PEERS_DIRECTORY, "tools/bin") + delimiter + process.env["PATH"];

const runner = await TestRunner.start(PROGRESS_MS);
const outcomes: Outcome[] = [];
const notes: (string | undefined)[] = [];
for (const { soak, files } of request.soaks) {
  const run = new SoakRun(runner, soak, files, request.minutes, request.options);
  outcomes.push(await run.run());
  notes.push(run.describeMissedFiles());
}
for (const note of notes) if (note !== undefined) console.log(`\n${note}`);
process.exit(await printSummary(outcomes, request.options));
