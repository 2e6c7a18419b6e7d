// Entry point of the fuzzer process.
//
//   bun main.ts restore|file|damage|aof SEED FIRST COUNT
//
// Prints every hundredth case number, to help locate a case that hangs. The last line has the number of
// accepted inputs.
import { chooseEngine } from "../../../src/engine/binary.ts";
import { AofFuzzer } from "./aof-fuzzer.ts";
import { RdbChecksumFuzzer, RdbFileFuzzer } from "./rdb-file-fuzzer.ts";
import { RestoreFuzzer } from "./restore-fuzzer.ts";

const PROGRESS_INTERVAL = 100;
/**
 * The leak check runs `ROUNDS` times over a tenth of the cases, but over no more than `REPEATED` cases. A
 * leak increases memory use in every round, whereas reusable buffers grow only once or twice.
 */
const REPEATED = 2000;
const REPEATED_SHARE = 10;
const ROUNDS = 4;

if (process.env["SLOTMESH_TEST_ENGINE"] === "debug") chooseEngine("debug");
const [name, ...numbers] = process.argv.slice(2);
const [seed = 1, first = 0, count = 1] = numbers.map(Number);
const FUZZERS = { restore: RestoreFuzzer, file: RdbFileFuzzer, damage: RdbChecksumFuzzer, aof: AofFuzzer };
const fuzzer = new FUZZERS[name as keyof typeof FUZZERS](seed);

function runAll(from: number, to: number): number {
  let accepted = 0;
  for (let index = from; index < to; index++) {
    if (index % PROGRESS_INTERVAL === 0) console.log(`case ${index} of seed ${seed}`);
    try {
      if (fuzzer.run(index)) accepted++;
    } catch (error) {
      console.log(`case ${index} of seed ${seed} failed`);
      throw error;
    }
  }
  return accepted;
}

const accepted = runAll(first, first + count);
const repeated = Math.min(REPEATED, Math.ceil(count / REPEATED_SHARE));
const used: number[] = [fuzzer.end()];
for (let round = 0; round < ROUNDS; round++) {
  runAll(first, first + repeated);
  used.push(fuzzer.end());
}
if (used.slice(2).every((bytes, i) => bytes > used[i + 1]!))
  throw new Error(
    `memory leak in ${repeated} repeated cases: ${used.join(", ")} bytes in use with an empty keyspace`,
  );
console.log(`${accepted} of ${count} accepted`);
