// The input of the checks: what a survey has read from the nodes. It contains no password and no password hash.
import type { ModuleType } from "../../rdb/module-types.ts";
import type { Health } from "../health/health.ts";
import type { NodeLine } from "../node-view.ts";
import type { PlacedNode } from "../placement/model.ts";

export type Fields = ReadonlyMap<string, string>;

/** The requests that a node may deny to the user, or may not know because the command is renamed. */
export type OptionalRequest = "INFO" | "CLUSTER INFO" | "CLUSTER SHARDS" | "CONFIG GET" | "ACL LIST";

/** What a node reports about itself. A field is undefined if the node rejected the request. */
export interface Readings {
  readonly info?: Fields | undefined;
  readonly clusterInfo?: Fields | undefined;
  /** By directive, without aliases. A secret is replaced by a placeholder, unless it is empty. */
  readonly settings?: Fields | undefined;
  /** The enabled users that need no password and may run more than the commands of a health check. */
  readonly openUsers?: readonly string[] | undefined;
  /** The whole days until each certificate expires, by role: `server`, `client` or `ca`. */
  readonly certificateDays?: ReadonlyMap<string, number> | undefined;
  /**
   * Those of the node's IP address and announced hostname for which its certificate is valid. Undefined without
   * TLS, outside a cluster, and if the operator has named the one name that all certificates must have.
   */
  readonly certifiedNames?: readonly string[] | undefined;
  readonly rejected: readonly OptionalRequest[];
}

export interface NodeFacts extends PlacedNode, Readings {
  /** `host:port`, with the announced hostname if there is one. */
  readonly address: string;
  readonly hostname?: string | undefined;
  readonly domainName: string;
  readonly slots: NodeLine["slots"];
  /** The node's flags in the entry node's view. */
  readonly flags: NodeLine["flags"];
  /** Why the node has no readings. A node that rejects the login is running, so it is not `unreachable`. */
  readonly failure?: { readonly kind: "unreachable" | "denied"; readonly reason: string } | undefined;
  /** The node's own view: its line, a signature of its topology, its members, and those that it flags PFAIL or FAIL. */
  readonly view?:
    | {
        readonly myself: NodeLine;
        readonly signature: string;
        readonly memberIds: readonly string[];
        readonly suspects: readonly string[];
      }
    | undefined;
  /** Undefined outside a cluster, and if the node's INFO is unavailable. */
  readonly health?: Health | undefined;
  /** The users that differ from those of most nodes. */
  readonly differingUsers?: readonly string[] | undefined;
}

/** A replica that lacks types of which its master has keys. */
export interface TypeGap {
  readonly address: string;
  readonly types: readonly ModuleType[];
  /** False if the replica has not announced the types to its master, and could not be asked. */
  readonly isCertain: boolean;
}

export interface DoctorSurvey {
  /** False for a standalone server, which is the only node. */
  readonly isCluster: boolean;
  readonly nodes: readonly NodeFacts[];
  readonly typeGaps?: readonly TypeGap[];
  /** True if the survey connected without a password and without a client certificate. */
  readonly isAnonymous: boolean;
  /** `redis-cli` with the survey's connection flags, for remedies. */
  readonly redisCli: string;
}

export const isRunning = ({ isAlive, failure }: NodeFacts): boolean =>
  isAlive && failure?.kind !== "unreachable";

/** False if the node is down, or is a replica without a link to its master. */
export const isWorking = (node: NodeFacts): boolean =>
  isRunning(node) && node.info?.get("master_link_status") !== "down";

export interface ShardFacts {
  readonly master: NodeFacts;
  /** The replicas that are running and connected to the master. */
  readonly replicas: readonly NodeFacts[];
}

/** Returns the shards that own slots and whose master is running. Other checks report the remaining ones. */
export function servingShards({ nodes }: DoctorSurvey): ShardFacts[] {
  const working = nodes.filter(isWorking);
  return working
    .filter(({ hasSlots }) => hasSlots)
    .map((master) => ({ master, replicas: working.filter(({ masterId }) => masterId === master.id) }));
}
