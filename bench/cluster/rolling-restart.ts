// Benchmark: the longest write pause and the full syncs of a rolling restart of three hosts, under a checked load.
// Each node runs its failover code for the first time, before the JIT compiler has optimized it.
import type { Scope } from "../../test/support/cleanup.ts";
import { CheckedWrites } from "../../test/support/hosts/checked-writes.ts";
import { HostGroup } from "../../test/support/hosts/host-group.ts";
import { loopbackSites } from "../../test/support/hosts/sites.ts";
import { withScope } from "../load.ts";
import { type Findings, median, type Options } from "../report.ts";

const SETUPS = {
  "1 replica": { nodes: 2, args: ["--replicas", "1"] },
  "2 replicas, cluster-write-acks 1": { nodes: 3, args: ["--replicas", "2", "--cluster-write-acks", "1"] },
};

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  const rows: (string | number)[][] = [];
  for (const [name, setup] of Object.entries(SETUPS).slice(0, isQuick ? 1 : undefined)) {
    await withScope(async (scope) => {
      const group = await HostGroup.create(scope, loopbackSites(scope), { ...setup, warmsUp: true });
      const { stopsMs, returnsMs, fullSyncs } = await restartInTurn(scope, await group.startAll(), rounds);
      const pausesMs = [stopsMs, returnsMs].flatMap((each) => [median(each), Math.max(...each)]);
      figures[`${name}: longest pause ms`] = Math.max(...pausesMs);
      rows.push([name, ...pausesMs.map(Math.round), fullSyncs]);
    });
  }
  const table = {
    title: "rolling restart of three hosts",
    note: `${3 * rounds} restarts; the longest time in ms between two acknowledged writes of a key`,
    columns: ["", "stop: median", "worst", "return: median", "worst", "full syncs"],
    rows,
  };
  return { tables: [table], figures };
}

async function restartInTurn(scope: Scope, group: HostGroup, rounds: number) {
  const result = { stopsMs: [] as number[], returnsMs: [] as number[], fullSyncs: 0 };
  const writes = new CheckedWrites(group);
  scope.defer(() => writes.stop());
  const takePauseMs = async (): Promise<number> => {
    await writes.untilProgress();
    return writes.takeLongestGapMs();
  };
  await takePauseMs();
  for (const host of Array.from({ length: rounds }, () => group.hosts).flat()) {
    result.fullSyncs += await group.countFullSyncsOfRestart(host, async () => {
      result.stopsMs.push(await takePauseMs());
    });
    result.returnsMs.push(await takePauseMs());
  }
  const [problem] = await writes.verify();
  if (problem !== undefined) throw new Error(problem);
  return result;
}
