// The result of `slotmesh doctor`. These types are plain JSON, and this file imports no code, because the
// dashboard page uses them too.
import type { DatabaseLocation } from "../pinned/location.ts";

/** Most severe first. */
export const SEVERITIES = ["serious", "warning", "note"] as const;
export type Severity = (typeof SEVERITIES)[number];

/** Scripts depend on these IDs. Findings of equal severity are reported in this order. */
export const FINDING_IDS = [
  "host-down",
  "cluster-down",
  "slots-uncovered",
  "shard-waiting",
  "failover-blocked",
  "node-unreachable",
  "node-suspected",
  "views-differ",
  "slots-open",
  "single-domain",
  "shard-in-one-domain",
  "majority-in-one-domain",
  "shard-shares-domain",
  "too-few-masters",
  "no-replica",
  "replica-lacks-type",
  "databases-not-pinned",
  "database-stranded",
  "database-evictable",
  "writes-refused",
  "writes-at-risk",
  "redis-rules",
  "fewer-replicas",
  "replica-disconnected",
  "replica-lagging",
  "replica-unlisted",
  "memory-low",
  "replica-too-small",
  "host-memory-low",
  "clients-near-limit",
  "persistence-failing",
  "no-persistence",
  "snapshots-only",
  "certificate-expiring",
  "certificate-mismatch",
  "no-authentication",
  "bus-unprotected",
  "no-masterauth",
  "indexes-missing",
  "indexes-building",
  "indexes-out-of-memory",
  "settings-differ",
  "users-differ",
  "versions-differ",
  "not-checked",
  "standalone",
] as const;
export type FindingId = (typeof FINDING_IDS)[number];

export interface Finding {
  readonly id: FindingId;
  readonly severity: Severity;
  readonly message: string;
  readonly remedy: string;
  /** The `host:port` of every affected node. */
  readonly nodes: readonly string[];
}

export interface Domain {
  readonly name: string;
  readonly nodes: readonly {
    readonly id: string;
    readonly address: string;
    readonly role: "master" | "replica";
  }[];
}

export interface Report {
  /** True if no finding is serious. */
  readonly ok: boolean;
  /** Most severe first. */
  readonly findings: readonly Finding[];
  /** What the settings can lose, and how long a failover takes. Empty if no node allows CONFIG GET. */
  readonly guarantees: readonly string[];
  readonly domains: readonly Domain[];
  /** Present if the cluster has pinned databases. */
  readonly databases?: readonly DatabaseLocation[];
}
