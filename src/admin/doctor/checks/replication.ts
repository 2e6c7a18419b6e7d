// Checks whether each shard has enough working replicas.
import { count, sizeText } from "../../../base/numbers.ts";
import { modulesText, typesText } from "../../../rdb/module-types.ts";
import { numberIn } from "../../../resp/info-fields.ts";
import { countOnline } from "../../health/health.ts";
import { MAX_LAG_MS } from "../../health/measure.ts";
import {
  isRunning,
  isWorking,
  type NodeFacts,
  servingShards,
  type ShardFacts,
  type DoctorSurvey,
  type TypeGap,
} from "../facts.ts";
import { ADD_REPLICA, type Draft, SAVE_COPY, subject } from "./draft.ts";
import { hasKeys } from "./last-copies.ts";

/** The directives with which a master refuses writes while it has too few replicas. */
const QUORUM_SETTINGS = ["cluster-write-acks", "min-replicas-to-write"] as const;
const RECONNECT =
  "The replica's log has the cause. Check masterauth, masteruser, tls-replication and protected-mode.";
const RESTORE = `Start or reconnect the missing replicas, or add one in another domain: ${ADD_REPLICA}`;
const READMIT =
  "A connected replica does not count if it has been removed from the cluster. To readmit it, run CLUSTER MEET with its address on the master.";

const mastersOf = (shards: readonly ShardFacts[]): NodeFacts[] => shards.map(({ master }) => master);

export function* checkReplication(survey: DoctorSurvey): Iterable<Draft> {
  const shards = servingShards(survey);
  yield* survey.isCluster ? checkReplicaCounts(shards) : checkStandalone(survey.nodes);
  const hasDomains = new Set(survey.nodes.map(({ domain }) => domain)).size > 1;
  for (const setting of QUORUM_SETTINGS) yield* checkQuorum(shards, setting, hasDomains);
  yield* checkLinks(survey.nodes);
  yield* checkTypes(survey.typeGaps ?? []);
}

function* checkTypes(gaps: readonly TypeGap[]): Iterable<Draft> {
  for (const group of Map.groupBy(
    gaps,
    ({ types, isCertain }) => `${isCertain} ${typesText(types)}`,
  ).values()) {
    const { types, isCertain } = group[0]!;
    const problem = isCertain ? "cannot" : "did not answer, and may be unable to";
    yield {
      id: "replica-lacks-type",
      severity: isCertain ? "serious" : "warning",
      message: `${count(group.length, "replica")} ${problem} store the master's ${typesText(types)}. A failover to such a replica loses those keys.`,
      remedy: `Do not promote such a replica. Replace it with an empty server that runs slotmesh, or Redis with ${modulesText(types)}.`,
      nodes: group,
    };
  }
}

function* checkReplicaCounts(shards: readonly ShardFacts[]): Iterable<Draft> {
  const bare = shards.filter(({ replicas }) => replicas.length === 0);
  yield {
    id: "no-replica",
    severity: "serious",
    message: `${subject(bare, "master", "has", "have")} no working replica, so a failure takes slots down.`,
    remedy: RESTORE,
    nodes: mastersOf(bare),
  };
  const replicated = shards.filter(({ replicas }) => replicas.length > 0);
  const barred = replicated.filter(({ replicas }) => replicas.every(({ flags }) => flags.has("nofailover")));
  yield {
    id: "no-replica",
    severity: "serious",
    message: `${subject(barred, "master", "has", "have")} only replicas with cluster-replica-no-failover, so a failure takes slots down.`,
    remedy:
      "Unless replica-lacks-type names these replicas, run: slotmesh config set cluster-replica-no-failover no",
    nodes: mastersOf(barred),
  };
  const counts = shards.map(({ replicas }) => replicas.length).toSorted((a, b) => a - b);
  const usual = counts[(counts.length - 1) >> 1] ?? 0;
  const short = replicated.filter(({ replicas }) => replicas.length < usual);
  yield {
    id: "fewer-replicas",
    severity: "warning",
    message: `${subject(short, "master", "has", "have")} fewer working replicas than the usual ${usual}.`,
    remedy: RESTORE,
    nodes: mastersOf(short),
  };
}

function* checkStandalone(nodes: readonly NodeFacts[]): Iterable<Draft> {
  yield {
    id: "no-replica",
    severity: "serious",
    message: "The server has no replica, so its failure takes all data offline.",
    remedy: "Start an empty server on another host with replicaof, and monitor both with slotmesh sentinel.",
    nodes: nodes.filter(({ info }) => info?.get("role") === "master" && !numberIn(info, "connected_slaves")),
  };
}

function* checkQuorum(
  shards: readonly ShardFacts[],
  setting: (typeof QUORUM_SETTINGS)[number],
  hasDomains: boolean,
): Iterable<Draft> {
  // A replica that may not be elected is not on the in-sync list.
  const counts = ({ flags }: NodeFacts): boolean =>
    setting !== "cluster-write-acks" || !flags.has("nofailover");
  const largestLoss = (members: readonly NodeFacts[]): number =>
    hasDomains
      ? Math.max(...Array.from(Map.groupBy(members, ({ domain }) => domain).values(), ({ length }) => length))
      : 1;
  for (const [needed, group] of Map.groupBy(shards, ({ master }) => numberIn(master.settings, setting))) {
    if (needed === 0) continue;
    const refusing: ShardFacts[] = [];
    const atRisk: NodeFacts[] = [];
    for (const shard of group) {
      const replicas = shard.replicas.filter(counts);
      if (replicas.length < needed) refusing.push(shard);
      else if (replicas.length - largestLoss([shard.master, ...replicas]) < needed) atRisk.push(shard.master);
    }
    const hasUncountedReplica = refusing.some(
      ({ master, replicas }) => countOnline(master.info) > replicas.length,
    );
    yield {
      id: "writes-refused",
      severity: "serious",
      message: `${subject(refusing, "master", "refuses", "refuse")} writes, because ${setting} requires ${count(needed, "working replica")}.`,
      remedy: hasUncountedReplica && setting === "cluster-write-acks" ? `${READMIT} ${RESTORE}` : RESTORE,
      nodes: mastersOf(refusing),
    };
    yield {
      id: "writes-at-risk",
      severity: "serious",
      message: `${count(atRisk.length, "shard")} would refuse writes after the loss of one ${hasDomains ? "failure domain" : "node"}, because ${setting} requires ${count(needed, "working replica")}.`,
      remedy: `Give each shard ${needed + 1} replicas, each in its own domain: ${ADD_REPLICA}`,
      nodes: atRisk,
    };
  }
}

function* checkLinks(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const disconnected = nodes.filter((node) => isRunning(node) && !isWorking(node));
  const emptyIds = new Set(
    nodes.filter((node) => node.info !== undefined && node.hasSlots && !hasKeys(node)).map(({ id }) => id),
  );
  const lastCopies = disconnected.filter((node) => hasKeys(node) && emptyIds.has(node.masterId ?? ""));
  yield {
    id: "replica-disconnected",
    severity: "warning",
    message: `${subject(lastCopies, "disconnected replica", "has", "have")} keys, but the master has none. The next sync deletes these keys.`,
    remedy: `${SAVE_COPY} Then repair the link. ${RECONNECT}`,
    protectsLastCopy: true,
    nodes: lastCopies,
  };
  const others = disconnected.filter((node) => !lastCopies.includes(node));
  const isSyncing = ({ info }: NodeFacts): boolean => numberIn(info, "master_sync_in_progress") === 1;
  for (const [syncs, group] of Map.groupBy(others, isSyncing))
    yield {
      id: "replica-disconnected",
      severity: "warning",
      message: `${subject(group, "replica", "is", "are")} ${syncs ? "in a full sync" : "not connected to the master"}.`,
      remedy: syncs
        ? "Wait for the sync to finish. If it keeps restarting, the replica's log has the cause."
        : RECONNECT,
      nodes: group,
    };
  const lagging = nodes.filter(({ health }) => health?.problem?.kind === "lagging");
  const worstBytes = Math.max(0, ...lagging.map(({ health }) => health?.lagBytes ?? 0));
  yield {
    id: "replica-lagging",
    severity: "warning",
    message: `${subject(lagging, "replica", "is", "are")} more than ${MAX_LAG_MS / 1000} s behind the master, by up to ${sizeText(worstBytes)}. Such a replica cannot take over without a loss.`,
    remedy: "Check the replica's CPU, disk and network, or spread the writes: slotmesh rebalance --by load",
    nodes: lagging,
  };
  const unlisted = nodes.filter(({ health }) => health?.problem?.kind === "unlisted");
  yield {
    id: "replica-unlisted",
    severity: "warning",
    message: `${subject(unlisted, "connected replica", "is", "are")} not on the master's in-sync list, and cannot be elected.`,
    remedy: "A replica is listed within seconds of its sync. If it is not, the master's log has the cause.",
    nodes: unlisted,
  };
  const indexing = nodes.filter(({ health }) => health?.problem?.kind === "indexing");
  yield {
    id: "indexes-building",
    severity: "warning",
    message: `${subject(indexing, "node", "is", "are")} building search indexes. Searches wait while such a node serves slots.`,
    remedy: "Wait before you stop a host or promote such a node. FT.INFO shows the progress.",
    nodes: indexing,
  };
}
