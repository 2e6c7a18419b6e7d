// Declares conformance tests, which send the same sequence of seeded random test steps (see step.ts) to
// redis-server and to slotmesh and compare the replies. Each generator runs over TCP with RESP3 in its first mode,
// and in memory with RESP2 in its last mode. A soak runs all combinations, except for RESP3 in memory. Names in the
// code call such a sequence a "stream", which is unrelated to Redis streams.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, type PeerName } from "../../support/peers.ts";
import { Random, pickSeed } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import { type Server, subjectIsRedis } from "../../support/servers.ts";
import { compareInMemory } from "./in-memory.ts";
import { compareState } from "./state.ts";
import type { Generator, Mode, Step } from "./step.ts";
import { chosenStream, keptSteps, saveStream, shrink } from "./saved-stream.ts";
import { type ServerPair, useSharedPair } from "./server-pair.ts";
import { compareStream, report } from "./stream.ts";

export interface ConformanceOptions {
  /**
   * Number of steps per test in a soak. Other runs take a sixth of them. Default: 4000.
   * SLOTMESH_STEPS overrides the number.
   */
  readonly steps?: number;
  readonly modes?: readonly Mode[];
  /** True to also compare the whole keyspace after the last step. Default: true. */
  readonly state?: boolean;
  /** Valkey judges only the commands that Redis lacks. Default: Redis. */
  readonly judge?: PeerName;
}

const DEFAULT_STEPS = 4000;
const TIMEOUT_MS = 120_000;
const STEP_MS = 5;

export function conformance(name: string, generate: Generator, options: ConformanceOptions = {}): void {
  const { steps: longCount = DEFAULT_STEPS } = options;
  const count = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(Math.ceil(longCount / 6), longCount));
  const saved = chosenStream();
  const { modes = ["alone", "cluster"], judge = "redis" } = options;
  const scope = fileScope();
  // A saved stream may come from any test of a soak.
  const overTcp = <T>(all: readonly T[], index: number): readonly T[] =>
    saved === undefined ? variants(all, index) : all;
  for (const mode of overTcp(modes, 0)) {
    describe.skipIf(!hasPeer(judge))(`${name}, ${mode}`, () => {
      const pair = useSharedPair(scope, mode, judge);
      for (const protocol of overTcp([2, 3] as const, 1)) {
        const title = `${name}, ${mode}, RESP${protocol}`;
        const run = (steps: readonly Step[]): Promise<string | undefined> =>
          runBoth(pair.servers, protocol, steps, options.state ?? true).catch(String);
        test.skipIf(saved !== undefined && saved.test !== title)(
          `RESP${protocol}`,
          async () => {
            const seed = saved?.seed ?? pickSeed(title);
            const random = new Random(seed);
            const steps = Array.from({ length: saved?.drawn ?? count }, () => generate(random, mode));
            const failure = await run(saved === undefined ? steps : keptSteps(saved, steps));
            if (failure === undefined) return;
            if (saved !== undefined) throw new Error(failure);
            const replayHint = await shrinkAndSave(pair.servers, title, seed, steps, run);
            throw new Error(`${failure}\nreproduce with SLOTMESH_SEED=${seed}${replayHint}`);
          },
          TIMEOUT_MS + count * STEP_MS,
        );
      }
    });
  }
  for (const mode of variants(modes, modes.length - 1))
    test.skipIf(!hasPeer(judge) || saved !== undefined || subjectIsRedis())(
      `${name}, ${mode}, in memory`,
      async () => {
        const seed = pickSeed(`${name}, in memory`);
        const random = new Random(seed);
        const steps = Array.from({ length: count }, () => generate(random, mode));
        expect(await compareInMemory(steps, mode, options), `SLOTMESH_SEED=${seed}`).toBeUndefined();
      },
      TIMEOUT_MS + count * STEP_MS,
    );
}

/**
 * Declares a test for each named list of requests. Use it for cases that the random generators rarely
 * produce.
 */
export function examples(
  requests: Readonly<Record<string, readonly (readonly Argument[])[]>>,
  judge: PeerName = "redis",
): void {
  const scope = fileScope();
  describe.skipIf(!hasPeer(judge))("examples", () => {
    const pair = useSharedPair(scope, "alone", judge);
    for (const [name, list] of Object.entries(requests)) {
      const steps = list.map((args) => ({ args }));
      test.each([2, 3] as const)(`${name}, RESP%d`, async (protocol) => {
        expect(await runBoth(pair.servers, protocol, steps, true)).toBeUndefined();
      });
    }
  });
}

/** Time limit for shrinking a failed sequence to the steps that cause the failure. */
const SHRINK_TIMEOUT_MS = 15_000;

/**
 * Shrinks a failed sequence of steps and saves it to a file. Returns the replay instructions to append to the
 * failure report.
 */
async function shrinkAndSave(
  { theirs, ours }: ServerPair,
  title: string,
  seed: number,
  steps: readonly Step[],
  run: (steps: readonly Step[]) => Promise<string | undefined>,
): Promise<string> {
  const endMs = performance.now() + SHRINK_TIMEOUT_MS;
  const fails = async (kept: readonly number[]): Promise<boolean> =>
    (await run(kept.map((index) => steps[index]!))) !== undefined;
  // Stop if a server has exited: every attempt would then fail.
  const canContinue = (): boolean =>
    theirs.child.isRunning && ours.child.isRunning && performance.now() < endMs;
  const kept = await shrink(steps.length, fails, canContinue);
  return `\nor replay the stream shrunk to ${kept.length} steps with SLOTMESH_STREAM=${saveStream(title, seed, steps, kept)}`;
}

/** Runs the steps on both servers. Returns a failure report, or undefined if the servers behave the same. */
async function runBoth(
  servers: ServerPair,
  protocol: 2 | 3,
  steps: readonly Step[],
  withState: boolean,
): Promise<string | undefined> {
  const [theirs, ours] = await Promise.all([
    servers.theirs.connect({ protocol }),
    servers.ours.connect({ protocol }),
  ]);
  const pair = { theirs, ours };
  const withCrashOutput = async (failure: string): Promise<string> =>
    `${failure}${await crashOutput(servers.theirs)}${await crashOutput(servers.ours)}`;
  try {
    await Promise.all([theirs.ok("FLUSHALL"), ours.ok("FLUSHALL")]);
    const differences = await compareStream(pair, steps);
    // Skip the keyspace comparison after a reply has differed: it would only report the same problem again.
    if (differences.length === 0 && withState) differences.push(...(await compareState(pair)));
    return differences.length === 0 ? undefined : await withCrashOutput(report(differences));
  } catch (error) {
    return await withCrashOutput(String(error));
  } finally {
    theirs.close();
    ours.close();
  }
}

const CRASH_MS = 500;
const OUTPUT_TAIL_LENGTH = 2000;

/**
 * Returns the exit code and the last output of a server that has exited, to explain a crash. Returns "" if
 * the server is still running.
 */
async function crashOutput({ name, child }: Server): Promise<string> {
  if (!(await exitsSoon(child))) return "";
  const { code, output } = await child.exited;
  return `\n${name} exited with code ${code}:\n${output.slice(-OUTPUT_TAIL_LENGTH)}`;
}

/**
 * Returns true if the process exits within `CRASH_MS`. A crashing process closes its connections shortly
 * before it exits.
 */
function exitsSoon(child: Server["child"]): Promise<boolean> {
  return eventually(() => !child.isRunning, CRASH_MS, "the server exits").then(
    () => true,
    () => false,
  );
}
