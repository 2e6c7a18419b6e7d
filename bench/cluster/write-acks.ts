// Benchmark: what it costs that a write waits for the in-sync list. It uses three masters with default settings, of which
// the first has a replica and receives the writes.
import type { Scope } from "../../test/support/cleanup.ts";
import { info, untilElectable } from "../../test/support/cluster.ts";
import { eventually } from "../../test/support/eventually.ts";
import { type Flags, type Server, start, type StartOptions } from "../../test/support/servers.ts";
import { RANDOM } from "../generator/tracks.ts";
import { infoField, valueOf, withScope } from "../load.ts";
import { measureRows, presentRows, type Row } from "../peers/groups.ts";
import { deploy } from "../peers/index.ts";
import { SLOTMESH, untilWarm } from "../peers/products.ts";
import { P50, P99, THROUGHPUT } from "../peers/tables.ts";
import { addReplica, joinThreeMasters } from "../peers/topologies.ts";
import { waitsDuring } from "../probe.ts";
import { type Findings, inTurns, median, mergeFindings, type Options } from "../report.ts";

/** A hash tag of the first master. */
const TAG = "{b}";
const SET = { command: ["SET", `${TAG}:${RANDOM}`, valueOf(0)], range: 10_000 };
const LOADS: readonly Row[] = [
  { ...SET, name: "SET, pipeline 16", pipeline: 16, requests: 64_000 },
  { ...SET, name: "SET", pipeline: 1, requests: 5000 },
  { ...SET, name: "SET, 1 client", clients: 1, pipeline: 1, requests: 500 },
];
const ASYNC = "async-replication yes";
const SIGNALS = ["SIGKILL", "SIGTERM", "SIGSTOP"] as const;
/** How long the client writes before a signal. */
const STEADY_MS = 200;
/** For the nodes whose speed is not measured. A warm-up would compete with the others for the cores. */
const NO_WARM_UP = { "warm-up": "no" };

type Nodes = readonly [master: Server, replica: Server, ...voters: Server[]];

const startNode = (scope: Scope, flags: Flags, options: StartOptions = {}): Promise<Server> =>
  start(scope, SLOTMESH.name, SLOTMESH.command, { "cluster-enabled": "yes", ...flags }, options);

async function startCluster(scope: Scope, flags: Flags): Promise<Nodes> {
  const shard = await Promise.all([startNode(scope, flags), startNode(scope, flags)]);
  const voters = await Promise.all([1, 2].map(() => startNode(scope, { ...flags, ...NO_WARM_UP })));
  const [master, replica] = shard;
  await Promise.all(shard.map(untilWarm));
  await joinThreeMasters([master, ...voters]);
  await addReplica(replica, [master, ...voters]);
  await untilElectable([replica.port]);
  return [master, replica, ...voters];
}

function compareWithAsync(nodes: Nodes, options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const variants = [
      { ...(await deploy(scope, async () => nodes, SLOTMESH)), name: "default" },
      {
        ...(await deploy(scope, () => startCluster(scope, { "async-replication": "yes" }), SLOTMESH)),
        name: ASYNC,
      },
    ];
    const results = await measureRows(variants, LOADS, options);
    if (nodes[0].child.output.includes("from the in-sync list"))
      throw new Error("the replica left the in-sync list, so some writes did not wait for it");
    return presentRows(results, {
      title: "cost of waiting for the replica",
      note: "appendfsync always; the replica shares its master's machine and disk",
      metrics: [THROUGHPUT, P50, P99],
      ratios: [
        { name: `requests/s against ${ASYNC}`, metric: THROUGHPUT, subject: "default", baseline: ASYNC },
      ],
    });
  });
}

/** Returns the longest that one client waits for a write while `work` runs. */
async function longestWriteMs({ port }: Server, work: () => Promise<unknown>): Promise<number> {
  const { worstMs } = await waitsDuring(port, () => Bun.sleep(STEADY_MS).then(work), `INCR ${TAG}:probe`);
  if ((await infoField(port, "stats", "total_error_replies")) > 0) throw new Error("a write got an error");
  return worstMs;
}

async function measurePauses(scope: Scope, [master, firstReplica]: Nodes, rounds: number): Promise<Findings> {
  const { port, dir } = firstReplica;
  let replica = firstReplica;
  const isAlone = async (): Promise<boolean> =>
    (await info(master.port, "replication"))["in_sync_nodes"]?.split(" ").length === 1;
  const subjects = [undefined, ...SIGNALS];
  const samples = await inTurns(subjects, rounds, async (signal) => {
    if (signal === undefined) return longestWriteMs(master, () => Bun.sleep(STEADY_MS));
    const pauseMs = await longestWriteMs(master, async () => {
      replica.child.kill(signal);
      await eventually(isAlone, "the master has removed its replica from the in-sync list");
    });
    if (signal === "SIGSTOP") replica.child.kill("SIGCONT");
    else {
      await replica.child.exited;
      replica = await startNode(scope, NO_WARM_UP, { port, dir });
    }
    await untilElectable([port]);
    return pauseMs;
  });
  const results = subjects.map((signal, i) => [signal ?? "no signal", samples[i]!] as const);
  const table = {
    title: "longest pause of writes after a signal to the replica",
    note: `milliseconds; one client writes without a pipeline; ${rounds} rounds`,
    columns: ["", "median", "worst"],
    rows: results.map(([name, each]) => [name, median(each).toFixed(1), Math.max(...each).toFixed(1)]),
  };
  const figures = Object.fromEntries(results.map(([name, each]) => [`${name}: pause ms`, median(each)]));
  return { tables: [table], figures };
}

export function run(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const nodes = await startCluster(scope, {});
    const costs = await compareWithAsync(nodes, options);
    return mergeFindings([costs, await measurePauses(scope, nodes, options.rounds)]);
  });
}
