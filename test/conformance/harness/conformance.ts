// Declares conformance tests, which send the same sequence of seeded random test steps (see step.ts) to
// redis-server and to slotmesh and compare the replies. A test uses RESP3 in standalone mode and
// RESP2 in cluster mode. A soak uses both protocols in both modes. Names in the code call such a
// sequence a "stream", which is unrelated to Redis streams.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, type PeerName, startPeer } from "../../support/peers.ts";
import { Random, pickSeed } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import {
  type Flags,
  ownAllSlots,
  type Server,
  startRedis,
  startSlotmesh,
  startSubject,
  subjectIsRedis,
} from "../../support/servers.ts";
import { compareInMemory } from "./in-memory.ts";
import { compareState } from "./state.ts";
import type { Generator, Mode, Step } from "./step.ts";
import { chosenStream, keptSteps, saveStream, shrink } from "./saved-stream.ts";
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
  /** Compares with this peer under `compat-version 8`, instead of with redis-server 7.0. */
  readonly peer?: PeerName;
}

const DEFAULT_STEPS = 4000;
const TIMEOUT_MS = 120_000;
const STEP_MS = 5;

export interface ServerPair {
  readonly theirs: Server;
  readonly ours: Server;
  /** Set if `theirs` is a peer instead of redis-server 7.0. */
  readonly peer?: PeerName | undefined;
}

/**
 * Addresses in slotmesh's WebAssembly memory from this value on are negative when read as signed 32-bit
 * integers. Standalone tests store their data above this address, to detect sign errors.
 */
const FIRST_NEGATIVE_ADDRESS = 2 ** 31;

/**
 * Starts redis-server or a peer, and the server under test with the same flags, in a `beforeAll` hook. In
 * cluster mode, each server owns all slots.
 */
export function useServerPair(mode: Mode, peer?: PeerName): { readonly servers: ServerPair } {
  const scope = fileScope();
  let servers: ServerPair | undefined;
  beforeAll(async () => {
    // Use the same diskless sync delay on both servers: slotmesh's default is 0, and Redis's is not.
    const flags = { "cluster-enabled": mode === "cluster" ? "yes" : "no", "repl-diskless-sync-delay": 0 };
    const [theirs, ours] = await startBoth(scope, flags, peer);
    if (mode === "cluster") await Promise.all([ownAllSlots(theirs), ownAllSlots(ours)]);
    else if (!subjectIsRedis()) await reserve(ours, FIRST_NEGATIVE_ADDRESS);
    servers = { theirs, ours, peer };
  }, 60_000);
  return {
    get servers(): ServerPair {
      if (servers === undefined) throw new Error("the servers did not start");
      return servers;
    },
  };
}

function startBoth(scope: Scope, flags: Flags, peer?: PeerName): Promise<[theirs: Server, ours: Server]> {
  if (peer === undefined) return Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  return Promise.all([
    startPeer(scope, peer, flags),
    subjectIsRedis()
      ? startPeer(scope, peer, flags)
      : startSlotmesh(scope, { ...flags, "compat-version": 8 }),
  ]);
}

const isMissing = (peer?: PeerName): boolean => peer !== undefined && !hasPeer(peer);

/** Reserves `bytes` of slotmesh's WebAssembly memory, so that the test data is stored at higher addresses. */
async function reserve(server: Server, bytes: number): Promise<void> {
  const client = await server.connect();
  await client.ok("DEBUG", "RESERVE", bytes);
  client.close();
}

export function conformance(name: string, generate: Generator, options: ConformanceOptions = {}): void {
  const { steps: longCount = DEFAULT_STEPS } = options;
  const count = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(Math.ceil(longCount / 6), longCount));
  const saved = chosenStream();
  const { modes = ["alone", "cluster"] } = options;
  for (const mode of modes) {
    describe.skipIf(isMissing(options.peer))(`${name}, ${mode}`, () => {
      const pair = useServerPair(mode, options.peer);
      const protocols = [2, 3] as const;
      for (const protocol of modes.length > 1 ? variants(protocols, mode === "alone" ? 1 : 0) : protocols) {
        const title = `${name}, ${mode}, RESP${protocol}`;
        const run = (steps: readonly Step[]): Promise<string | undefined> =>
          runBoth(pair.servers, protocol, steps, mode, options.state ?? true).catch(String);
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
  test.skipIf(isMissing(options.peer) || saved !== undefined || subjectIsRedis())(
    `${name}, in memory`,
    async () => {
      const seed = pickSeed(`${name}, in memory`);
      const [random, mode] = [new Random(seed), modes[0]!];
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
  peer?: PeerName,
): void {
  describe.skipIf(isMissing(peer))("examples", () => {
    const pair = useServerPair("alone", peer);
    for (const [name, list] of Object.entries(requests)) {
      const steps = list.map((args) => ({ args }));
      test.each([2, 3] as const)(`${name}, RESP%d`, async (protocol) => {
        expect(await runBoth(pair.servers, protocol, steps, "alone", true)).toBeUndefined();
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
export async function runBoth(
  servers: ServerPair,
  protocol: 2 | 3,
  steps: readonly Step[],
  mode: Mode,
  withState: boolean,
): Promise<string | undefined> {
  const [theirs, ours] = await Promise.all([
    servers.theirs.connect({ protocol }),
    servers.ours.connect({ protocol }),
  ]);
  const pair = { theirs, ours, peer: servers.peer };
  const withCrashOutput = async (failure: string): Promise<string> =>
    `${failure}${await crashOutput(servers.theirs)}${await crashOutput(servers.ours)}`;
  try {
    await Promise.all([theirs.ok("FLUSHALL"), ours.ok("FLUSHALL")]);
    const differences = await compareStream(pair, steps, mode);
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
