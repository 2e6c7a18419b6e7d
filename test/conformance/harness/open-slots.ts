// Declares tests of what clients see while a slot is open (migrating or importing). Each scenario runs
// against a redis-server cluster and a slotmesh cluster, with RESP2 and RESP3. The two transcripts of
// requests and replies must be equal.
import { beforeAll, expect, test } from "bun:test";
import type { Scope } from "../../support/cleanup.ts";
import type { Flags } from "../../support/servers.ts";
import { type MigrationCluster, startBothClusters } from "./migration-cluster.ts";
import { ScriptRunner } from "./script-runner.ts";

export type Scenario = string | ((runner: ScriptRunner, clusters: MigrationCluster) => Promise<void>);

export interface OpenSlotOptions {
  readonly replicas?: boolean;
  readonly protocols?: readonly (2 | 3)[];
  readonly flags?: Flags;
  /** The slots that the scenarios migrate. Default: slot 3300. */
  readonly slots?: readonly number[];
}

/**
 * Fragments of a scenario script (see script-runner.ts for the syntax). `OPEN` starts migrating slot 3300
 * from master `a` to master `b`, and `CLOSE` assigns the slot to `b`.
 */
export const OPEN = `
  b- cluster setslot 3300 importing $A
  a- cluster setslot 3300 migrating $B`;
export const CLOSE = `
  b- cluster setslot 3300 node $B
  a- cluster setslot 3300 node $B`;

/**
 * An intended difference from Redis. Text that matches the pattern is removed from both
 * transcripts.
 */
export interface IgnoredDifference {
  readonly reason: string;
  readonly ignored: RegExp;
}

const SCENARIO_TIMEOUT_MS = 60_000;

/** Starts both clusters once per test file. Returns a function that declares a test for a scenario. */
export function useMigrationScenarios(scope: Scope, options: OpenSlotOptions = {}) {
  let clusters: Awaited<ReturnType<typeof startBothClusters>> | undefined;
  beforeAll(async () => {
    clusters = await startBothClusters(scope, options);
  }, 60_000);

  const runScenario = async (
    which: "theirs" | "ours",
    protocol: 2 | 3,
    scenario: Scenario,
  ): Promise<readonly string[]> => {
    const cluster = clusters![which];
    await cluster.reset(options.slots);
    const runner = new ScriptRunner(cluster, protocol);
    try {
      if (typeof scenario === "string") await runner.play(scenario);
      else await scenario(runner, cluster);
    } catch (error) {
      throw new Error(
        `${which}: ${String(error)}\nlast transcript lines:\n${runner.transcript.slice(-20).join("\n")}`,
        {
          cause: error,
        },
      );
    }
    return runner.end();
  };

  return (name: string, scenario: Scenario, intended: readonly IgnoredDifference[] = []): void => {
    const comparable = (transcript: readonly string[]): readonly string[] =>
      transcript
        .map((line) => intended.reduce((text, { ignored }) => text.replaceAll(ignored, ""), line))
        .filter((line) => line !== "");
    for (const protocol of options.protocols ?? ([2, 3] as const)) {
      test(
        `${name}, RESP${protocol}`,
        async () => {
          const theirs = await runScenario("theirs", protocol, scenario);
          const ours = await runScenario("ours", protocol, scenario);
          expect(comparable(ours)).toEqual([...comparable(theirs)]);
        },
        SCENARIO_TIMEOUT_MS,
      );
    }
  };
}
