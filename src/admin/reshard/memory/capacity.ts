// Checks that the data of a plan fits its targets and their replicas, and explains with figures if it does not.
import { sizeText } from "../../../base/numbers.ts";
import { ignoreErrorReply, OperatorError } from "../../../client/errors.ts";
import { isAlive, type LiveCluster, type LiveNode } from "../../live-cluster.ts";
import type { NodeLine } from "../../node-view.ts";
import { receivedBy, type SlotMove } from "../slot-plan.ts";
import type { SlotSurvey } from "../survey.ts";
import { appliesMaxmemoryAsReplica, type NodeMemory, readMemory } from "./node-memory.ts";

/** A plan that has a choice fills a node only to this fraction of its limit, because slot sizes are estimates. */
export const SAFE_FILL = 0.9;
/** A target cannot evict the keys that it is importing, so a batch is at most this fraction of its limit. */
const BATCH_FRACTION = 0.25;

/** One memory limit of one node. */
interface Limit {
  readonly nodeName: string;
  readonly setting: "maxmemory" | "memory ceiling";
  readonly bytes: number;
  readonly usedBytes: number;
  /** What exceeding the limit causes: an error, eviction, or nothing until the replica is promoted. */
  readonly effect: "error" | "eviction" | "none";
}

interface ShardMemory {
  readonly master: NodeMemory;
  readonly limits: readonly Limit[];
}

/** The bytes that a node would receive. */
interface Demand {
  readonly limit: Limit;
  readonly bytes: number;
}

const freeBytesOf = ({ bytes, usedBytes }: Limit, fill = 1): number => Math.max(0, bytes * fill - usedBytes);

/** The members of a cluster whose memory matters. */
type Members = Pick<SlotSurvey, "masters" | "nodes" | "nameOf">;

export class CapacityError extends OperatorError {
  /** One line for each exceeded limit. */
  readonly figures: string;

  constructor(refused: readonly Demand[]) {
    const figures = refused.map(demandText).join("\n");
    const remedies = [
      refused.every(({ limit }) => limit.setting === "maxmemory") ? "Raise maxmemory, add" : "Add",
      " a master, or change the shares with --weight.",
      refused.every(({ limit }) => limit.effect === "eviction")
        ? " To evict keys instead, use --allow-eviction."
        : "",
    ];
    super(`the data does not fit. Nothing was changed.\n${figures}\n${remedies.join("")}`);
    this.figures = figures;
  }
}

export class Capacity {
  private constructor(
    /** By master ID. */
    private readonly shards: ReadonlyMap<string, ShardMemory>,
    private readonly allowEviction: boolean,
  ) {}

  static async read(cluster: LiveCluster, survey: Members, allowEviction = false): Promise<Capacity> {
    const shards = survey.masters.map(async ({ id }) => [id, await readShard(cluster, survey, id)] as const);
    return new Capacity(new Map(await Promise.all(shards)), allowEviction);
  }

  /** Returns the bytes that each master can receive before a node of its shard reaches `fill` of a limit. */
  freeBytes(fill: number): Map<string, number> {
    return new Map(
      Array.from(this.shards, ([id, { limits }]) => [
        id,
        Math.min(
          ...limits.filter((limit) => this.#isBinding(limit)).map((limit) => freeBytesOf(limit, fill)),
        ),
      ]),
    );
  }

  /** Returns true if each target could take all the data of its sources, so that slot sizes do not matter. */
  isAmpleFor(moves: readonly SlotMove[]): boolean {
    if (this.#hiddenTarget(moves) !== undefined) return false;
    return [...this.shards].every(([id, { limits }]) => {
      const sources = moves
        .filter(({ target }) => target === id)
        .map(({ source }) => this.shards.get(source)!);
      const bytes = sources.reduce((sum, { master }) => sum + master.usedBytes, 0);
      return limits.every((limit) => bytes <= freeBytesOf(limit));
    });
  }

  maxBatchBytes(id: string): number {
    const { maxmemoryBytes, ceilingBytes } = this.shards.get(id)!.master;
    return this.allowEviction ? Math.min(maxmemoryBytes, ceilingBytes) * BATCH_FRACTION : Infinity;
  }

  /**
   * Throws a CapacityError if the moves do not fit.
   * @param bytes the size of each slot
   * @returns warnings for the plan
   */
  check(moves: readonly SlotMove[], bytes: Float64Array): string[] {
    const hidden = this.#hiddenTarget(moves);
    if (hidden !== undefined)
      throw new OperatorError(
        `${hidden} denies INFO, so it could evict keys unnoticed. Allow +info, or pass --allow-eviction. Nothing was changed.`,
      );
    return this.#judge(
      [...this.shards].flatMap(([id, { limits }]) =>
        limits.map((limit) => ({ limit, bytes: receivedBy(id, moves, bytes) })),
      ),
    );
  }

  /** Like `check`, for a node that will replace its data with that of a master, which grows by `addedBytes`. */
  async checkReplica(node: LiveNode, name: string, masterId: string, addedBytes = 0): Promise<string[]> {
    const master = this.shards.get(masterId)?.master;
    const replica = await readMemory(node);
    // Different servers need different amounts of memory for the same keys.
    if (master?.isSlotmesh !== replica.isSlotmesh) return [];
    const bytes = Math.min(master.usedBytes + addedBytes, master.maxmemoryBytes, master.ceilingBytes);
    const limits = await replicaLimits(node, name, { ...replica, usedBytes: 0 }, master);
    return this.#judge(limits.map((limit) => ({ limit, bytes })));
  }

  /** Returns the name of a target whose memory cannot be checked, unless evictions are allowed. */
  #hiddenTarget(moves: readonly SlotMove[]): string | undefined {
    const hidden = moves.map(({ target }) => this.shards.get(target)).find((shard) => shard?.master.isHidden);
    return this.allowEviction ? undefined : hidden?.limits[0]!.nodeName;
  }

  #isBinding({ effect }: Limit): boolean {
    return effect === "error" || (effect === "eviction" && !this.allowEviction);
  }

  #judge(demands: readonly Demand[]): string[] {
    const exceeded = demands.filter(({ limit, bytes }) => bytes > freeBytesOf(limit));
    const refused = exceeded.filter(({ limit }) => this.#isBinding(limit));
    if (refused.length === 0) return exceeded.map(warningText);
    throw new CapacityError(refused);
  }
}

const demandText = ({ limit, bytes }: Demand): string =>
  `${limit.nodeName} would receive ${sizeText(bytes)}, but has ${sizeText(freeBytesOf(limit))} free ` +
  `of the ${sizeText(limit.bytes)} that its ${limit.setting} allows.`;

const warningText = (demand: Demand): string =>
  `Warning: ${demandText(demand)} ` +
  (demand.limit.effect === "eviction"
    ? "Keys will be evicted."
    : "The limit applies once the replica is promoted.");

async function readShard(cluster: LiveCluster, { nodes, nameOf }: Members, id: string): Promise<ShardMemory> {
  const master = await readMemory(cluster.node(id));
  const { usedBytes, maxmemoryBytes, ceilingBytes, canEvict } = master;
  const own: Limit = {
    nodeName: nameOf(id),
    setting: maxmemoryBytes < ceilingBytes ? "maxmemory" : "memory ceiling",
    bytes: Math.min(maxmemoryBytes, ceilingBytes),
    usedBytes,
    effect: canEvict ? "eviction" : "error",
  };
  const readLimits = async (line: NodeLine): Promise<Limit[]> => {
    const node = await cluster.connectTo(line);
    return await replicaLimits(node, nameOf(line.id), await readMemory(node), master);
  };
  const replicas = nodes
    .filter((line) => line.masterId === id && isAlive(line))
    .map(async (line) => (await readLimits(line).catch(ignoreErrorReply)) ?? []); // the replica may be loading
  return { master, limits: [own, ...(await Promise.all(replicas)).flat()] };
}

async function replicaLimits(
  node: LiveNode,
  name: string,
  replica: NodeMemory,
  master: NodeMemory,
): Promise<Limit[]> {
  const shared = { nodeName: `Replica ${name}`, usedBytes: replica.usedBytes };
  // The master's own limits protect a replica whose ceiling is no lower.
  const isProtected =
    replica.ceilingSetting >= master.ceilingSetting || replica.ceilingBytes >= master.maxmemoryBytes;
  const evicts =
    replica.maxmemoryBytes < Infinity && replica.canEvict && (await appliesMaxmemoryAsReplica(node));
  return [
    {
      ...shared,
      setting: "memory ceiling",
      bytes: isProtected ? Infinity : replica.ceilingBytes,
      effect: "error",
    },
    { ...shared, setting: "maxmemory", bytes: replica.maxmemoryBytes, effect: evicts ? "eviction" : "none" },
  ];
}
