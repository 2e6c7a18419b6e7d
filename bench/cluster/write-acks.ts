// Benchmark: the cost of delaying the reply to a write until a replica has acknowledged it. The same load
// runs against a master with one replica, with `cluster-write-acks` set to 0 and to 1.
import { Scope } from "../../test/support/cleanup.ts";
import { Client } from "../../test/support/client.ts";
import { untilAgreed, untilReplicating } from "../../test/support/cluster.ts";
import { startSlotmesh } from "../../test/support/servers.ts";
import { fill, type Load, type Measured, ourTarget, runBenchmark, type Target } from "../load.ts";
import { compact, type Findings, median, type Options, pairedRatio, times } from "../report.ts";

const REQUESTS: Readonly<Record<number, number>> = { 1: 100_000, 16: 1_000_000 };
const KEYS = 100_000;

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const share = isQuick ? 0.05 : 1;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  const scope = new Scope();
  try {
    const master = await replicated(scope);
    await fill(master, KEYS * share);
    for (const command of ["set", "get"] as const)
      for (const pipeline of [1, 16]) {
        const load = { command, pipeline, keys: KEYS * share, requests: REQUESTS[pipeline]! * share };
        const [without, waiting] = await measure(master, load, rounds);
        const name = `${command.toUpperCase()} pipeline ${pipeline}`;
        const rates = [without, waiting].map((all) => all.map(({ rate }) => rate));
        const ratio = pairedRatio(rates[1]!, rates[0]!);
        figures[`${name}: requests/s with cluster-write-acks 1 against 0`] = ratio;
        const latencies = [without, waiting].map((all) => median(all.map(({ p50Ms }) => p50Ms)).toFixed(2));
        rows.push([name, ...rates.map((all) => compact(median(all))), times(ratio), ...latencies]);
      }
  } finally {
    await scope.close();
  }
  return {
    tables: [
      {
        title: "cost of cluster-write-acks",
        note: `50 clients, one replica on the same machine; medians of ${rounds} interleaved runs and of their ratios`,
        columns: ["requests/s", "acks 0", "acks 1", "1/0", "p50 ms, 0", "p50 ms, 1"],
        rows,
      },
    ],
    figures,
  };
}

async function replicated(scope: Scope): Promise<Target> {
  const master = await ourTarget(scope);
  const flags = { "repl-diskless-sync-delay": 0 };
  const replica = await startSlotmesh(scope, flags);
  const [masterClient, replicaClient] = await Promise.all(
    [master.port, replica.port].map((port) => Client.open(port)),
  );
  await masterClient!.ok("CLUSTER", "MEET", "127.0.0.1", replica.port);
  await untilAgreed([master.port, replica.port]);
  await replicaClient!.ok("CLUSTER", "REPLICATE", await masterClient!.text("CLUSTER", "MYID"));
  await untilReplicating([replica.port]);
  for (const client of [masterClient!, replicaClient!]) client.close();
  return master;
}

/** Runs the load with each setting in turn, so that background noise affects both equally. */
async function measure(
  master: Target,
  load: Load,
  rounds: number,
): Promise<readonly [Measured[], Measured[]]> {
  const found: [Measured[], Measured[]] = [[], []];
  const client = await Client.open(master.port);
  for (let round = 0; round < rounds; round++)
    for (const [requiredAcks, all] of found.entries()) {
      await client.ok("CONFIG", "SET", "cluster-write-acks", requiredAcks);
      while ((await client.ask("SET", "first", "1")) !== "OK") await Bun.sleep(1);
      all.push(await runBenchmark(master, load));
    }
  client.close();
  return found;
}
