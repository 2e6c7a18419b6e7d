// Benchmark: large simulated clusters, in virtual time. It measures the time to converge after CLUSTER MEET,
// the idle bus traffic, and the time to recover when several masters fail at once.
import { hasFailed } from "../../src/cluster/node.ts";
import { type LargeCluster, sizesOr, createUnjoined } from "./large-cluster.ts";
import { compact, type Findings, type Options } from "../report.ts";

/**
 * Default cluster sizes. 300 nodes take a minute or two. Set SLOTMESH_NODES for another size. 1000 nodes
 * need up to 20 GB and half an hour.
 */
const SIZES = [6, 30, 100, 300];
const NODE_TIMEOUT_MS = 15_000;
const IDLE_MS = 10_000;
const TIMEOUT_MS = 300_000;
/** Percentage of the masters killed in each successive round. SLOTMESH_STRIKES overrides the list. */
const KILL_PERCENTAGES = (process.env["SLOTMESH_STRIKES"] ?? "1,10,33").split(",").map(Number);

const seconds = (ms: number): string => (ms / 1000).toFixed(1);

/**
 * Kills `count` masters that have a running replica.
 * @returns milliseconds until all nodes have marked them as FAIL, and until every slot is served again
 */
function killMasters(cluster: LargeCluster, count: number): { detected: number; recovered: number } {
  const masters = cluster.masters();
  const followed = new Set(cluster.running.map(({ following }) => following));
  const victims = masters.filter(({ machine }) => followed.has(machine.state.myself.id)).slice(-count);
  const ids = victims.map(({ machine }) => machine.state.myself.id);
  for (const node of victims) cluster.kill(node);
  const survivors = cluster.running;
  const isKnown = (): boolean =>
    survivors.every(({ machine: { state } }) => ids.every((id) => hasFailed(state.nodes.get(id)!)));
  const detected = cluster.runUntil(isKnown, TIMEOUT_MS);
  return { detected, recovered: detected + cluster.runUntil(() => cluster.isConverged(), TIMEOUT_MS) };
}

export async function run({ isQuick }: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  const rows = (isQuick ? SIZES.slice(0, 2) : sizesOr(SIZES)).map((size) => {
    const cluster = createUnjoined(size, NODE_TIMEOUT_MS);
    cluster.run(200);
    cluster.meet();
    const agreed = cluster.runUntil(() => cluster.isConverged(), TIMEOUT_MS);
    const joinBytes = cluster.firstNodeSentBytes;
    for (const [i, node] of cluster.nodes.slice(size / 2).entries())
      cluster.ask(node, { type: "replicate", node: cluster.nodes[i]!.machine.state.myself.id });
    cluster.run(NODE_TIMEOUT_MS);
    const before = cluster.firstNodeSentBytes;
    cluster.run(IDLE_MS);
    const perSecond = (cluster.firstNodeSentBytes - before) / (IDLE_MS / 1000);
    Object.assign(figures, { [`large.${size}.agreed`]: agreed, [`large.${size}.bytes`]: perSecond });
    const recoveries = KILL_PERCENTAGES.map((percent) => {
      const count = Math.round((percent * size) / 200);
      if (count === 0) return "-";
      const { detected, recovered } = killMasters(cluster, count);
      figures[`large.${size}.recovered.${percent}`] = recovered;
      return `${seconds(detected)} / ${seconds(recovered)}`;
    });
    return [String(size), seconds(agreed), compact(joinBytes), compact(perSecond)].concat(recoveries);
  });
  const title = "large clusters, half masters and half replicas, node timeout 15 s";
  const note =
    "virtual time; columns for killed masters: seconds until all nodes mark them as FAIL / until every slot is served again";
  const columns = [
    "nodes",
    "convergence after MEET, s",
    "bytes per node to converge",
    "idle bytes/s per node",
    ...KILL_PERCENTAGES.map((percent) => `${percent} % die`),
  ];
  return { tables: [{ title, note, columns, rows }], figures };
}
