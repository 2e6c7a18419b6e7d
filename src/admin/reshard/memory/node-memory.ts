// Reads how much memory a slotmesh, Redis or Valkey node uses and has left.
import { ignoreErrorReply } from "../../../client/errors.ts";
import { readInfo, type Requester } from "../../../client/info.ts";
import { type Info, numberedIn, numberIn } from "../../../resp/info-fields.ts";
import { fieldsOf } from "../../../resp/reply-reader.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { evictableIn, exemptIn } from "../../pinned/eviction.ts";

/** The ceiling of a slotmesh release that does not report `memory_headroom`. */
const ADDRESS_SPACE_BYTES = 2 ** 32;

export interface NodeMemory {
  /** The bytes that count towards `maxmemory`. */
  readonly usedBytes: number;
  readonly datasetBytes: number;
  /** Infinity without a limit. */
  readonly maxmemoryBytes: number;
  /** The value of `usedBytes` at which a slotmesh node reaches its ceiling. Infinity for other servers. */
  readonly ceilingBytes: number;
  /** The `memory-ceiling` setting, which includes a reserve. Infinity for other servers. */
  readonly ceilingSetting: number;
  readonly isSlotmesh: boolean;
  /** True if the node denies INFO. */
  readonly isHidden: boolean;
  /** True if the eviction policy has keys to choose from. */
  readonly canEvict: boolean;
}

/** A node that denies INFO counts as unlimited. */
export async function readMemory(node: Requester): Promise<NodeMemory> {
  const read = (section: string): Promise<Info | undefined> =>
    readInfo(node, section).catch(ignoreErrorReply);
  const fields = await read("memory");
  const number = (name: string): number => numberIn(fields, name);
  const usedBytes = number("used_memory") - number("mem_not_counted_for_evict");
  const isSlotmesh = fields?.get("mem_allocator") === "slotmesh-wasm";
  const addressSpaceBytes = isSlotmesh ? ADDRESS_SPACE_BYTES : Infinity;
  const [scope] = (fields?.get("maxmemory_policy") ?? "").split("-");
  const canEvict =
    scope === "allkeys" ||
    (scope === "volatile" && mayHaveExpiringKeys(await read("keyspace"), exemptIn(fields)));
  return {
    usedBytes,
    datasetBytes: number("used_memory_dataset"),
    maxmemoryBytes: number("maxmemory") || Infinity,
    ceilingBytes: fields?.has("memory_headroom") ? usedBytes + number("memory_headroom") : addressSpaceBytes,
    ceilingSetting: number("memory_ceiling") || addressSpaceBytes,
    isSlotmesh,
    isHidden: fields === undefined,
    canEvict,
  };
}

/** An empty node may receive keys that expire. */
function mayHaveExpiringKeys(keyspace: Info | undefined, exempt: readonly number[]): boolean {
  const databases = evictableIn(keyspace, exempt);
  return (
    numberedIn(keyspace, "db").size === 0 || databases.some((database) => database.get("expires") !== "0")
  );
}

/** Returns true if the node applies its `maxmemory` while it is a replica, which is not the default. */
export async function appliesMaxmemoryAsReplica(node: LiveNode): Promise<boolean> {
  const name = "replica-ignore-maxmemory";
  return fieldsOf(await node.ask("CONFIG", "GET", name).catch(ignoreErrorReply)).get(name) === "no";
}
