// Collects the data that `slotmesh status` shows: the topology from one node's CLUSTER NODES, and each node's
// statistics from its INFO. This also works with a cluster of redis-server nodes.
import { sum } from "../base/numbers.ts";
import { isSolo } from "../client/identify.ts";
import { readClusterInfo } from "../client/info.ts";
import { reasonOf } from "../io/reason.ts";
import { type Info, isClusterOk, keyCountsIn, numberIn } from "../resp/info-fields.ts";
import { type Health, refusesWrites } from "./health/health.ts";
import { measureHealth, readHealthInfo } from "./health/measure.ts";
import { findWaitingShards, type WaitingShard } from "./health/waiting-shards.ts";
import type { LiveCluster, LiveNode } from "./live-cluster.ts";
import { ALL_SLOTS, isUnreachable, type NodeLine, type NodeView, viewOf } from "./node-view.ts";
import { locateDatabases } from "./pinned/databases.ts";
import type { DatabaseLocation } from "./pinned/location.ts";
import { placeNodes } from "./placement/survey.ts";
import { findViolations } from "./placement/violations.ts";
import { type DifferingUsers, UserComparison } from "./users/comparison.ts";

/** Statistics that a node reports about itself. */
export interface NodeStats {
  readonly keys: number;
  readonly memoryBytes: number;
  /** 0 if `maxmemory` is not set. */
  readonly maxMemoryBytes: number;
  readonly opsPerSecond: number;
  readonly clients: number;
  /** Number of healthy peers to which the node has a cluster bus link. */
  readonly links: number;
  /** True if a replica's link to its master is up. Undefined for a master. */
  readonly isReplicating: boolean | undefined;
  readonly health: Health;
  /** True if a disk error makes the node refuse writes. */
  readonly refusesWrites: boolean;
  /** Empty if `availability-zone` is not set. */
  readonly zone: string;
}

export interface ClusterStatus {
  /** True if CLUSTER INFO reports `ok` and every master that owns slots serves them and has a working disk. */
  readonly isOk: boolean;
  /** Masters that own slots and do not answer. The cluster may not have detected their failure yet. */
  readonly unreachable: readonly NodeLine[];
  /** Masters that own slots and refuse writes because of a disk error. */
  readonly unwritable: readonly NodeLine[];
  readonly waiting: readonly WaitingShard[];
  readonly nodes: readonly NodeLine[];
  /** Statistics by node ID, or an error message for a node that does not respond. */
  readonly stats: ReadonlyMap<string, NodeStats | string>;
  /** By node ID, the users that differ from those of most nodes. Omits nodes that reject ACL LIST. */
  readonly differingUsers: DifferingUsers;
  /** True if the nodes span several failure domains, and one domain has a whole shard or half of the masters. */
  readonly isPlacementUnsafe: boolean;
  /** Undefined unless the cluster has pinned databases. */
  readonly databases: readonly DatabaseLocation[] | undefined;
}

export class StatusCollector {
  #view: NodeView;
  readonly #users = new UserComparison();
  /** Connections on which ACL LIST failed. Each further attempt would be recorded in the node's ACL LOG. */
  readonly #withoutAcl = new WeakSet<LiveNode>();

  constructor(private readonly cluster: LiveCluster) {
    this.#view = cluster.entry.initialView;
  }

  async collect(): Promise<ClusterStatus> {
    const source = await this.#refreshView();
    const clusterInfo = source && (await readClusterInfo(source).catch(() => undefined));
    const isOk = isClusterOk(clusterInfo);
    // A node that has never met another node does not know its own address. Such a node serves every slot,
    // although CLUSTER NODES lists no slots for it.
    const nodes = this.#view.nodes.map((line) => ({
      ...line,
      ip: line.ip || this.cluster.entry.target.host,
      slots: isSolo(clusterInfo) ? [ALL_SLOTS] : line.slots,
    }));
    const infos = new Map(nodes.map((line) => [line.id, this.#infoOf(line)]));
    const stats = await Promise.all(
      nodes.map(async (line) => [line.id, await this.#statsOf(line, infos).catch(reasonOf)] as const),
    );
    const unwritable = nodes.filter(({ slots }, i) => {
      const own = stats[i]![1];
      return slots.length > 0 && typeof own !== "string" && own.refusesWrites;
    });
    const unreachable = nodes.filter(({ slots }, i) => slots.length > 0 && typeof stats[i]![1] === "string");
    const responding = stats.filter(([, own]) => typeof own !== "string").map(([id]) => id);
    const differingUsers = await this.#compareUsers(responding.map((id) => this.cluster.node(id)));
    const described = await Promise.all(
      nodes.map(async (line) => ({ ...line, info: await infos.get(line.id)!.catch(() => undefined) })),
    );
    const waiting = findWaitingShards(described);
    return {
      isOk: isOk && unreachable.length + unwritable.length + waiting.length === 0,
      unreachable,
      unwritable,
      waiting,
      nodes,
      stats: new Map(stats),
      differingUsers,
      isPlacementUnsafe: isPlacementUnsafe(nodes, new Map(stats)),
      databases: locateDatabases(described),
    };
  }

  async #compareUsers(nodes: readonly LiveNode[]): Promise<DifferingUsers> {
    const readable = nodes.filter((node) => !this.#withoutAcl.has(node));
    const lists = await Promise.all(
      readable.map((node) => node.text("ACL", "LIST").catch(() => void this.#withoutAcl.add(node))),
    );
    return await this.#users.compare(readable.flatMap((node, i) => (lists[i] ? [[node, lists[i]]] : [])));
  }

  /**
   * Refreshes the topology and returns the node that supplied it. Asks the same node as last time, and then
   * the other nodes in turn if that request fails. Returns undefined if no node responds.
   */
  async #refreshView(): Promise<LiveNode | undefined> {
    const { myself, nodes } = this.#view;
    for (const line of [myself, ...nodes.filter(({ id }) => id !== myself.id)]) {
      try {
        const node = await this.cluster.connectTo(line);
        this.#view = await viewOf(node);
        return node;
      } catch {
        // Try the next node. The node that failed will be shown as not responding.
      }
    }
    return undefined;
  }

  async #infoOf(line: NodeLine): Promise<Info> {
    return await readHealthInfo(await this.cluster.connectTo(line));
  }

  /** @param infos by node ID */
  async #statsOf(line: NodeLine, infos: ReadonlyMap<string, Promise<Info>>): Promise<NodeStats> {
    const fields = await infos.get(line.id)!;
    const { nodes } = await viewOf(this.cluster.node(line.id));
    const master = await infos.get(line.masterId ?? "")?.catch(() => undefined);
    return {
      keys: sum(keyCountsIn(fields).values()),
      memoryBytes: numberIn(fields, "used_memory"),
      maxMemoryBytes: numberIn(fields, "maxmemory"),
      opsPerSecond: numberIn(fields, "instantaneous_ops_per_sec"),
      clients: numberIn(fields, "connected_clients"),
      links: nodes.filter((other) => !other.flags.has("myself") && !isUnreachable(other)).length,
      isReplicating: line.masterId === undefined ? undefined : fields.get("master_link_status") === "up",
      health: await measureHealth(fields, master, () => this.#infoOf(line)),
      refusesWrites: refusesWrites(fields),
      zone: fields.get("availability_zone") ?? "",
    };
  }
}

function isPlacementUnsafe(lines: readonly NodeLine[], stats: ClusterStatus["stats"]): boolean {
  const responding = [...stats].flatMap(([id, own]) =>
    typeof own === "string" ? [] : [[id, own.zone] as const],
  );
  const ids = new Set(responding.map(([id]) => id));
  const zones = new Map(responding.filter(([, zone]) => zone !== ""));
  // The zone of a node that does not respond is unknown, so such a node counts only if it owns slots.
  const nodes = placeNodes(lines, zones).filter(({ id, hasSlots }) => ids.has(id) || hasSlots);
  const domains = new Set(nodes.filter(({ id }) => ids.has(id)).map(({ domain }) => domain));
  return domains.size > 1 && findViolations(nodes).some(({ kind }) => kind !== "shared-domain");
}
