// Decides whether a node is healthy. For a replica, the question is: could it take over now, without a loss or an
// outage? Readiness, planned failovers, `failover`, `drain`, `status` and `doctor` all use this answer.
import { sizeText } from "../../base/numbers.ts";
import { printableLine } from "../../base/printable.ts";
import { type Info, numberedIn, numberIn } from "../../resp/info-fields.ts";

/** A field that `readHealthInfo` adds to the INFO of a node after a failed save. */
export const STOPPED_BY_SAVE = "stopped_by_save_error";

/** The problems of replication. A node without them has its master's data, and its master waits for it. */
const SYNC_PROBLEMS = ["loading", "full-sync", "disconnected", "lagging", "unlisted"] as const;
export type ProblemKind =
  (typeof SYNC_PROBLEMS)[number] | "persistence" | "settings" | "index-memory" | "indexing";

export interface Problem {
  readonly kind: ProblemKind;
  /** A printable predicate, which follows the node's name in a sentence. */
  readonly text: string;
}

export interface Health {
  /** Undefined for a healthy node. A problem of replication hides the others. */
  readonly problem: Problem | undefined;
  /** The bytes of the master's stream that a replica lacks. Undefined if the offsets are not comparable. */
  readonly lagBytes: number | undefined;
  /** The node could take over, but its first requests would be slow. The node ends this state within seconds. */
  readonly isWarmingUp?: boolean;
}

/**
 * @param master the INFO of the node's master. A replica must have reached its offset, so read it earlier than
 * `node`. Without it, the offset is not checked.
 */
export function healthOf(node: Info, master?: Info): Health {
  const linkProblem = findLinkProblem(node, master);
  if (linkProblem !== undefined) return { problem: linkProblem, lagBytes: undefined };
  const lagBytes =
    master && Math.max(0, numberIn(master, "master_repl_offset") - numberIn(node, "master_repl_offset"));
  const problem = lagBytes
    ? lagProblem(node, lagBytes)
    : (findPersistenceProblem(node) ??
      findSettingsProblem(node) ??
      findListProblem(node) ??
      findIndexProblem(node, master));
  return { problem, lagBytes, ...(node.has("warm_up_in_progress") && { isWarmingUp: true }) };
}

export const isInSync = ({ problem }: Health): boolean =>
  !SYNC_PROBLEMS.some((kind) => kind === problem?.kind);

/** Returns the number of replicas to which a master is streaming. */
export const countOnline = (master: Info | undefined): number =>
  [...numberedIn(master, "slave").values()].filter((replica) => replica.get("state") === "online").length;

/** True if the problem lasts until an operator acts. */
export const isLasting = ({ problem }: Health): boolean =>
  problem?.kind === "persistence" || problem?.kind === "index-memory";

function findLinkProblem(node: Info, master: Info | undefined): Problem | undefined {
  const error = node.get("master_sync_error");
  if (node.get("loading") === "1") return { kind: "loading", text: "is loading its data" };
  if (error !== undefined)
    return { kind: "disconnected", text: `cannot sync with its master: ${printableLine(error)}` };
  if (node.get("master_sync_in_progress") === "1")
    return { kind: "full-sync", text: "is in a full sync with its master" };
  const isOtherHistory = master !== undefined && master.get("master_replid") !== node.get("master_replid");
  if (node.get("master_link_status") === "down" || isOtherHistory)
    return { kind: "disconnected", text: "is not in sync with its master; see its log" };
  return undefined;
}

function lagProblem(node: Info, lagBytes: number): Problem {
  const isSilent = numberIn(node, "master_last_io_seconds_ago") > 0;
  const cause = isSilent ? ", and its replication link is silent" : "";
  return { kind: "lagging", text: `is ${sizeText(lagBytes)} behind its master${cause}` };
}

/** True if the node replies MISCONF to writes, or would do so as a master. */
export const refusesWrites = (node: Info): boolean =>
  node.get("aof_last_write_status") === "err" || node.has(STOPPED_BY_SAVE);

function findPersistenceProblem(node: Info): Problem | undefined {
  if (!refusesWrites(node) && node.get("cluster_config_last_write_status") !== "err") return undefined;
  return {
    kind: "persistence",
    text: "cannot write to its disk, which may be full or read-only; see its log",
  };
}

/** The node omits the field if it is barred from failovers, or if Redis's rules apply. */
const findListProblem = (node: Info): Problem | undefined =>
  node.has("in_sync_joining")
    ? { kind: "unlisted", text: "is not on its master's in-sync list yet, and cannot be elected" }
    : undefined;

const findSettingsProblem = (node: Info): Problem | undefined =>
  node.has("cluster_settings_outdated")
    ? { kind: "settings", text: "cannot get the cluster's users and settings from the masters; see its log" }
    : undefined;

/** An index that lacks memory never finishes. It is a replica's problem only if the master can still search it. */
function findIndexProblem(node: Info, master: Info | undefined): Problem | undefined {
  const stuckOn = (info: Info): number => numberIn(info, "search_number_of_indexes_out_of_memory");
  if (master !== undefined && stuckOn(node) > stuckOn(master))
    return { kind: "index-memory", text: "has too little memory for its search indexes" };
  if (numberIn(node, "search_number_of_active_indexes_indexing") > stuckOn(node))
    return { kind: "indexing", text: "is building its search indexes" };
  return undefined;
}
