// Checks whether the nodes save their data.
import type { NodeFacts, DoctorSurvey } from "../facts.ts";
import { type Draft, subject } from "./draft.ts";

/** The INFO fields that report a failure, with the failed operation and the step after the disk is repaired. */
const STATUS_FIELDS = [
  ["aof_last_write_status", "write the AOF", "The node retries by itself."],
  ["aof_last_bgrewrite_status", "rewrite the AOF", "Then run BGREWRITEAOF on the node."],
  ["rdb_last_bgsave_status", "save the last snapshot", "Then run BGSAVE on the node."],
  ["cluster_config_last_write_status", "save nodes.conf", "The node retries by itself."],
] as const;

/** CONFIG SET first writes the current data to the AOF. A restart would lose the writes since the last snapshot. */
const ENABLE_AOF = {
  cluster: "Run: slotmesh config set appendonly yes",
  standalone: "Run CONFIG SET appendonly yes, then CONFIG REWRITE.",
};

export function* checkPersistence({ isCluster, nodes }: DoctorSurvey): Iterable<Draft> {
  for (const [field, operation, nextStep] of STATUS_FIELDS) {
    const failing = nodes.filter(({ info }) => info?.get(field) === "err");
    yield {
      id: "persistence-failing",
      severity: "serious",
      message: `${subject(failing, "node", "has", "have")} failed to ${operation} (${field}:err).`,
      remedy: `Do not restart the node. Fix the cause that its log names, such as a full disk. ${nextStep}`,
      nodes: failing,
    };
  }
  const withoutAof = nodes.filter(({ info, settings }) => settings && info?.get("aof_enabled") === "0");
  const hasSavePoints = ({ settings }: NodeFacts): boolean => settings?.get("save") !== "";
  const remedy = ENABLE_AOF[isCluster ? "cluster" : "standalone"];
  const hasLists = nodes.some(({ info }) => info?.has("in_sync_rules"));
  const volatile = withoutAof.filter((node) => !hasSavePoints(node));
  yield {
    id: "no-persistence",
    severity: "warning",
    message: `${subject(volatile, "node", "has", "have")} neither an AOF nor save points. ${hasLists ? "If all nodes of a shard restart, its keys are lost." : "A master that restarts before a failover returns empty, and can empty its replicas."}`,
    remedy,
    nodes: volatile,
  };
  const snapshotting = withoutAof.filter(hasSavePoints);
  yield {
    id: "snapshots-only",
    severity: "note",
    message: `${subject(snapshotting, "node", "has", "have")} no AOF. A crash of a whole shard loses the writes since its last snapshot.`,
    remedy,
    nodes: snapshotting,
  };
}
