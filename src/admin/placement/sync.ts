// Waits until replicas have their master's data, and gives up on a replica that makes no progress.
import { monotonicMs } from "../../io/clock.ts";
import { infoFields } from "../../resp/info-fields.ts";
import { printableLine } from "../../resp/printable.ts";
import { isLoadingError, type LiveCluster, type LiveNode } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import { OperatorError } from "../operator-error.ts";

const POLL_INTERVAL_MS = 50;
/** The total time that a replica may spend neither receiving a full sync nor advancing its offset. */
const MAX_IDLE_MS = 60_000;

type Fields = ReadonlyMap<string, string>;

const replicationOf = async (node: LiveNode): Promise<Fields> =>
  infoFields(await node.text("INFO", "replication"));

const countOnline = (master: Fields): number =>
  [...master].filter(([name, link]) => /^slave\d+$/.test(name) && link.includes("state=online")).length;

const isLinked = (replica: Fields | undefined, master: Fields): boolean =>
  replica?.get("master_link_status") === "up" && replica.get("master_replid") === master.get("master_replid");

const isTransferring = (replica: Fields | undefined): boolean =>
  replica === undefined || replica.get("master_sync_in_progress") === "1";

/**
 * Waits until each replica has reached an offset that its master had while it was streaming to all of them. With
 * `cluster-write-acks`, the stream up to that offset announces them as in sync. Rejects with an OperatorError if
 * a node fails or a replica is stuck.
 */
export async function untilInSync(
  cluster: LiveCluster,
  master: NodeLine,
  replicas: readonly NodeLine[],
  nameOf: (id: string) => string,
): Promise<void> {
  const source = await cluster.connectTo(master);
  let targetOffset: number | undefined;
  for (let idleMs = 0, lastLowest = -1; ;) {
    const polledAtMs = monotonicMs();
    const states = await Promise.all(replicas.map((line) => readReplica(cluster, line)));
    const upstream = await replicationOf(source);
    if (upstream.get("role") !== "master")
      throw new OperatorError(`${nameOf(master.id)} is no longer a master`);
    const unlinked = states.findIndex((fields) => !isLinked(fields, upstream));
    const isStreaming = unlinked < 0 && countOnline(upstream) >= replicas.length;
    targetOffset = isStreaming ? (targetOffset ?? Number(upstream.get("master_repl_offset"))) : undefined;
    const offsets = states.map((fields) => Number(fields?.get("slave_repl_offset")));
    const lowest = isStreaming ? Math.min(...offsets) : -1;
    if (lowest >= (targetOffset ?? Infinity)) return;

    if (idleMs > MAX_IDLE_MS) {
      const stuck = unlinked < 0 ? offsets.indexOf(Math.min(...offsets)) : unlinked;
      const reason = printableLine(states[stuck]?.get("master_sync_error") ?? "see its log");
      throw new OperatorError(
        `${nameOf(replicas[stuck]!.id)} cannot sync with ${nameOf(master.id)}: ${reason}`,
      );
    }
    await cluster.pause(POLL_INTERVAL_MS);
    if (lowest <= lastLowest && !states.some(isTransferring)) idleMs += monotonicMs() - polledAtMs;
    lastLowest = lowest;
  }
}

/** Returns undefined while the replica is loading data and therefore refuses a new connection's first request. */
async function readReplica(cluster: LiveCluster, line: NodeLine): Promise<Fields | undefined> {
  try {
    return await replicationOf(await cluster.connectTo(line));
  } catch (error) {
    if (isLoadingError(error)) return undefined;
    throw error;
  }
}
