// Protects acknowledged writes from a master that a second majority has elected (docs/contributors/races.md).
//
// A replica that wins with a list quorum alone relies on the voters to know whether its list was revoked
// (eligibility.ts). If two majorities exist, the other one may have elected a *rival* without this replica. The rival
// needed all but N of the shard's nodes, so any N of the other nodes include one that knows of it. Each replica
// therefore reports in its handshake what it knows, and such a winner starts no sync before it has N reports.
//
// If a report shows a rival, the master syncs no replica, so it acknowledges no write. It asks each replica with later
// data to take over, which requires a shard quorum.
//
// The report of a new replica counts too, although it proves nothing. Otherwise the last node of a shard could not be
// given a replica until the operator has removed the lost nodes.
import type { NodeId } from "../../bus/message.ts";
import { sendToPeer } from "./messages.ts";
import { isBarredFromFailover, isMaster } from "../../node.ts";
import type { ClusterState } from "../../state.ts";
import type { KnownEpochs } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import { membersOf } from "./members.ts";

/** Replica: returns the report for its handshake. */
export function knownEpochs(state: Readonly<ClusterState>): KnownEpochs {
  const { formerMasterEpoch, replication } = state;
  const listEpoch = replication.acked?.epoch ?? 0;
  // A complete replica has the list of every master whose writes it has acknowledged.
  if (replication.acked?.isComplete === true) return { listEpoch, masterEpoch: listEpoch };
  return { listEpoch, masterEpoch: Math.max(listEpoch, formerMasterEpoch) };
}

/** Master: handles a replica's handshake. */
export function handleSyncRequest(step: StepContext, id: NodeId, epochs: KnownEpochs): void {
  const { state } = step;
  const node = state.nodes.get(id);
  if (node === undefined || state.rivalReports === undefined) return;
  const hadRival = hasRival(state);
  state.rivalReports.set(id, epochs);
  if (!mustPostponeSyncs(state)) {
    state.rivalReports = undefined;
    return;
  }
  if (!hadRival && hasRival(state))
    step.log(
      "warning",
      `Replica ${id} reports that this shard had another master, which may have acknowledged writes that this master lacks. Waiting for a node with those writes to take over. Start the missing nodes of this shard, or CLUSTER FORGET them on all nodes if they are lost.`,
    );
  if (epochs.listEpoch > ownEpoch(state) && !isBarredFromFailover(node)) sendToPeer(step, node, "takeOver");
}

const ownEpoch = ({ replication }: Readonly<ClusterState>): number => replication.acked?.epoch ?? Infinity;

/** Returns the reports of the nodes that have not been forgotten, or an empty map if no check is running. */
function reportsOf(state: Readonly<ClusterState>): Map<NodeId, KnownEpochs> {
  return new Map([...(state.rivalReports ?? [])].filter(([id]) => state.nodes.has(id)));
}

/** Returns true if a replica has reported a master that came between this master's data and its election. */
export function hasRival(state: Readonly<ClusterState>): boolean {
  return [...reportsOf(state).values()].some(({ masterEpoch }) => masterEpoch > ownEpoch(state));
}

/** Returns true if the replica may sync. One that cannot be promoted acknowledges nothing, so only a rival stops it. */
export function maySync(state: Readonly<ClusterState>, id: NodeId): boolean {
  const node = state.nodes.get(id);
  return !mustPostponeSyncs(state) || (node !== undefined && isBarredFromFailover(node) && !hasRival(state));
}

/** Returns true while a sync could overwrite the acknowledged writes of a rival. */
function mustPostponeSyncs(state: Readonly<ClusterState>): boolean {
  const { myself, options, replication, rivalReports } = state;
  const { acked } = replication;
  if (rivalReports === undefined || acked === undefined || options.writeAcks === 0) return false;
  // A rival with a later epoch than this master wins the slots by itself.
  if (!isMaster(myself) || acked.epoch >= myself.configEpoch) return false;
  const reports = reportsOf(state);
  const others = membersOf(state, myself, acked.epoch).filter((node) => node !== myself);
  if (others.some(({ id }) => (reports.get(id)?.listEpoch ?? 0) > acked.epoch)) return true;
  if (others.every(({ id }) => reports.has(id))) return false;
  // A rival does not inform the nodes that cannot be promoted.
  const reportCount = others.filter((node) => reports.has(node.id) && !isBarredFromFailover(node)).length;
  return hasRival(state) || reportCount < Math.min(acked.requiredAcks, options.writeAcks);
}
