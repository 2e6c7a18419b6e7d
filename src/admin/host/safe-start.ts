// Delays the start of a master that has no AOF while one of its replicas has newer data. The master would start
// with an old snapshot or with nothing. The node's own check (cluster/failover/restart.ts) gives up on a silent replica
// after the node timeout, and needs a majority of the masters.
import { type Address, addressText } from "../../client/address.ts";
import { keyCountsIn, numberIn } from "../../resp/info-fields.ts";
import { infoAt, sendAll } from "../formation/candidates.ts";
import type { NodeLine, NodeReport, NodeView } from "../node-view.ts";
import type { HostSettings } from "./host.ts";
import { type Network, survey, tryReport } from "./survey.ts";

/** After this long without an election, the replica takes over without votes. */
const ELECTION_TIMEOUT_MS = 6000;
/** After this long, a replica that does not answer counts as stopped, so that its memory is lost too. */
const REPLICA_TIMEOUT_MS = 30_000;

export interface StoppedNode {
  /** The view in the node's nodes.conf. */
  readonly view: NodeView;
  /**
   * `aof`: the files have all writes. `snapshot`: they may lack the latest writes. `none`: the node keeps no files.
   * `lost`: the node should have an AOF, but has none.
   */
  readonly files: "aof" | "snapshot" | "none" | "lost";
}

interface Replica extends NodeReport {
  readonly hasKeys: boolean;
  /** False if the replica has only loaded its own files since it started. */
  readonly wasLinked: boolean;
  readonly offset: number;
}

/**
 * Returns the reason why the node must not start yet, or undefined if it may. Promotes the node's best replica if
 * that is necessary. Rejects with an OperatorError if the replica refuses.
 * @param waitedMs the time since the first call for this start
 */
export async function prepareStart(
  network: Network,
  settings: HostSettings,
  { view, files }: StoppedNode,
  waitedMs: number,
): Promise<string | undefined> {
  const { id, slots } = view.myself;
  if (files === "aof" || slots.length === 0) return undefined;

  // The running nodes are asked too, because nodes.conf may not have a replica that attached just before a crash.
  const { own, peers } = await survey(network, settings, settings.peers);
  const views = [view, ...[...own, ...peers].map((report) => report.view)];
  const lines = views.flatMap(({ nodes }) => nodes);
  const ids = new Set(lines.filter(({ masterId }) => masterId === id).map((line) => line.id));
  const answers = await Promise.all(
    Array.from(ids, (replicaId) =>
      findReplica(
        network,
        lines.filter((line) => line.id === replicaId),
      ),
    ),
  );
  const found = answers.filter((replica) => replica !== undefined);
  const remaining = found.filter((replica) => replica.view.myself.masterId === id);
  if ([...own, ...peers, ...found].some((report) => hasReplaced(report.view, view.myself)))
    return remaining.length === 0 ? undefined : "a replica has not noticed the failover yet";

  const [best] = remaining
    .filter(({ hasKeys, wasLinked }) => hasKeys && (wasLinked || files !== "snapshot"))
    .toSorted((a, b) => b.offset - a.offset);
  const isComplete = found.length === answers.length;
  if (best === undefined) {
    if (isComplete || (files !== "lost" && waitedMs > REPLICA_TIMEOUT_MS)) return undefined;
    const hint = files === "lost" ? "; its AOF is missing, so restore that or start the replicas" : "";
    return `its replicas may have newer data, and do not answer${hint}`;
  }
  // Without votes, a promotion is safe only if no other replica can be elected elsewhere.
  const how = isComplete && waitedMs > ELECTION_TIMEOUT_MS ? "TAKEOVER" : "FORCE";
  await sendAll(network.ask, [{ address: best.address, words: ["CLUSTER", "FAILOVER", how] }]);
  return `its replica ${addressText(best.address)} has newer data, and is being promoted`;
}

/** True if the view shows that a later master has taken all slots of the node. */
function hasReplaced({ nodes }: NodeView, { id, slots, configEpoch }: NodeLine): boolean {
  const slot = slots[0]!.start;
  const owner = nodes.find((line) => line.slots.some(({ start, end }) => start <= slot && slot <= end));
  const isSlotless = nodes.every((line) => line.id !== id || line.slots.length === 0);
  return isSlotless && owner !== undefined && owner.configEpoch > configEpoch;
}

/** @param lines what different nodes report about one replica */
async function findReplica(
  { ask, resolve }: Network,
  lines: readonly NodeLine[],
): Promise<Replica | undefined> {
  const addresses = new Map<string, Address>();
  for (const { ip, hostname, port } of lines.filter((line) => line.port !== 0))
    for (const host of [ip, hostname])
      if (host !== undefined && host !== "") addresses.set(addressText({ host, port }), { host, port });
  for (const { host, port } of addresses.values()) {
    const report = await tryReport(ask, { host: (await resolve(host)) ?? host, port });
    if (report === undefined || report.view.myself.id !== lines[0]!.id) continue;
    const info = await infoAt(ask, report.address, "INFO").catch(() => undefined);
    if (info === undefined) continue;
    return {
      ...report,
      hasKeys: keyCountsIn(info).size > 0,
      wasLinked: info.get("master_link_down_since_seconds") !== "-1",
      offset: numberIn(info, "slave_repl_offset"),
    };
  }
  return undefined;
}
