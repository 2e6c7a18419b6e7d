// The remedies for a cluster in which a wrong step can destroy the last copy of some keys.
import { keyCountsIn, numberIn } from "../../../resp/info-fields.ts";
import { unfilledSlotsOf } from "../../node-view.ts";
import { firstBy } from "../../placement/model.ts";
import { isRunning, type NodeFacts } from "../facts.ts";
import type { FindingId } from "../model.ts";
import type { Draft } from "./draft.ts";

/** The remedies of these findings assign slots, or add, remove, promote, restart or resynchronize nodes. */
const TOPOLOGY_CHANGES: ReadonlySet<FindingId> = new Set<FindingId>([
  "node-unreachable",
  "slots-open",
  "single-domain",
  "shard-in-one-domain",
  "majority-in-one-domain",
  "shard-shares-domain",
  "too-few-masters",
  "no-replica",
  "replica-lacks-type",
  "writes-refused",
  "writes-at-risk",
  "fewer-replicas",
  "replica-disconnected",
  "no-masterauth",
  "indexes-missing",
  "versions-differ",
]);

/** Replaces the remedies that are not safe until the first draft with `protectsLastCopy` is resolved. */
export function withSafeRemedies(drafts: readonly Draft[]): readonly Draft[] {
  const first = drafts.find(({ protectsLastCopy }) => protectsLastCopy);
  if (first === undefined) return drafts;
  const remedy = `Resolve ${first.id} first, then run slotmesh doctor again.`;
  const deferred = (draft: Draft): Draft => ({ ...draft, remedy });
  return drafts.map((draft) =>
    TOPOLOGY_CHANGES.has(draft.id) && !draft.protectsLastCopy ? deferred(draft) : draft,
  );
}

export const hasKeys = ({ info }: NodeFacts): boolean => keyCountsIn(info).size > 0;

export const isFilling = ({ view }: NodeFacts): boolean =>
  view !== undefined && unfilledSlotsOf(view.myself).length > 0;

/** A candidate must save its promise before it asks for votes. */
export const cannotJoinElection = ({ info }: NodeFacts): boolean =>
  info?.get("cluster_config_last_write_status") === "err" && info.get("in_sync_rules") === "slotmesh";

/** The remedy for slots that have no running master, and that no election will give one. */
export function lostMastersRemedy(nodes: readonly NodeFacts[]): string {
  const running = nodes.filter(isRunning);
  // A node that has joined after the loss does not know the slots of the lost masters.
  const entry = running.find(({ hasSlots }) => hasSlots) ?? running[0];
  const recover = `slotmesh recover ${entry?.address ?? "HOST:PORT"} --backup DIR`;
  if (nodes.some(isFilling))
    return `Leave the lost nodes stopped, because they would now delete their keys. Wait if the recovery is running. Otherwise finish it with: ${recover}`;
  const replicas = replicasAheadOfSnapshots(nodes).map(({ address }) => address);
  const promotion =
    replicas.length === 0
      ? ""
      : `A master without an AOF restarts with older data. If the masters have crashed, first run CLUSTER FAILOVER TAKEOVER on ${replicas.join(", ")}. `;
  const runningIds = new Set(running.map(({ id }) => id));
  const unsaved = nodes
    .filter(
      (node) => node.masterId !== undefined && !runningIds.has(node.masterId) && cannotJoinElection(node),
    )
    .map(({ address }) => address);
  const repair =
    unsaved.length === 0
      ? ""
      : `A replica that cannot save nodes.conf cannot take part in an election, so first repair the disk of ${unsaved.join(", ")}. `;
  return `${repair}${promotion}Start the missing nodes with their data, or repair the network. If their disks are lost, give up the writes that only they had: ${recover}`;
}

/**
 * Returns the most current replica of each master that is down, unless the restarted master would yield to that replica
 * by itself. The replica's settings and version stand in for the master's.
 */
function replicasAheadOfSnapshots(nodes: readonly NodeFacts[]): NodeFacts[] {
  const candidates = nodes.filter(
    ({ info, flags }) =>
      info?.get("aof_enabled") === "0" &&
      (!info.has("slotmesh_version") || flags.has("nofailover")) &&
      info.get("master_link_status") === "down" &&
      info.get("master_link_down_since_seconds") !== "-1",
  );
  return nodes
    .filter(
      ({ hasSlots, failure, flags }) => hasSlots && failure?.kind === "unreachable" && !flags.has("noaddr"),
    )
    .flatMap(({ id }) => {
      const replicas = candidates.filter((node) => node.masterId === id && hasKeys(node));
      return firstBy(replicas, ({ info }) => [-numberIn(info, "slave_repl_offset")]) ?? [];
    });
}
