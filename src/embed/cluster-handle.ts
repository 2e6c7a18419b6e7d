// Creates the handle of an embedded cluster, and validates the arguments of its methods. A
// handle is the public object that the library returns to its caller.
import { PINNED_SLOTS, pinnedSlotOf } from "../engine/pinned-slots.ts";
import type { ClusterCondition, ClusterPredicate, EmbeddedCluster, SlotRange, TlsAccess } from "./api.ts";
import { findMember } from "./member.ts";
import {
  readInteger,
  readNumber,
  readOptionalOptions,
  readOptions,
  readTimeout,
} from "./validation/arguments.ts";
import { ArgumentError, invalid, isObject, readObject, typeOf } from "./validation/values.ts";
import { addClientOptions, type ClientOptionName, clusterClientOptions } from "./client-options.ts";
import type { Cluster } from "./cluster.ts";
import { createRootHandle } from "./handle.ts";
import { rethrowWithPath } from "./start-errors.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import { slotOfKey } from "./placement.ts";
import { sharedMethods } from "./shared-methods.ts";

const CONDITIONS: readonly ClusterCondition[] = ["ok", "failed over", "resharded"];
const LAST_SLOT = 16_383;
/**
 * The limit for `fill`. That method returns the key names in an array, and this is the maximum length of an
 * array.
 */
const MAX_KEYS = 2 ** 32 - 1;

export function createClusterHandle(cluster: Cluster, access: TlsAccess | undefined): EmbeddedCluster {
  const nodeOf = (name: string, value: unknown): EmbeddedNode =>
    findMember(cluster.members, name, value).node;
  const state = {
    host: cluster.members[0]!.handle.host,
    get ports() {
      return cluster.members.map((member) => member.handle.port);
    },
    get urls() {
      return cluster.members.map((member) => member.handle.url);
    },
    nodes: cluster.handles,
  };
  const methods: Omit<
    EmbeddedCluster,
    keyof typeof state | ClientOptionName | "clock" | typeof Symbol.asyncDispose
  > = {
    ownerOf: (key) => cluster.ownerOf(readSlot(key)).handle,
    replicaOf: (key) => cluster.replicaOf(readSlot(key))?.handle,
    until: async (what, timeoutMs) =>
      cluster.until(readCondition(what), handle, readTimeout(timeoutMs) ?? READY_TIMEOUT_MS),
    failover: async (replica) => cluster.failover(nodeOf("replica", replica)),
    fill: async (count) =>
      cluster.fill(
        readNumber("count", count, `a number from 0 to ${MAX_KEYS}`, (n) => n >= 0 && n <= MAX_KEYS),
      ),
    ...cluster.state.methods,
    addNode: async (options = {}) => {
      const { replicaOf } = readOptionalOptions("addNode", options, ["replicaOf"]);
      return cluster
        .addNode(replicaOf === undefined ? undefined : nodeOf("replicaOf", replicaOf))
        .catch(rethrowWithPath);
    },
    reshard: async (move) => {
      const {
        slots,
        to,
        allowEviction = false,
      } = readOptions("reshard", move, ["slots", "to", "allowEviction"]);
      if (typeof allowEviction !== "boolean") throw invalid("allowEviction", "a boolean", allowEviction);
      return cluster.reshard(readSlotRanges(slots), nodeOf("to", to), allowEviction);
    },
    partition: (...groups) => cluster.network.partition(groups),
    heal: () => cluster.heal(),
    delay: (from, to, ms) => cluster.network.delay(from, to, ms),
    drop: (rate) => cluster.network.drop(rate),
    proxy: () => cluster.proxy(),
    events: () => cluster.events(),
    ...sharedMethods({ kind: "cluster", cluster }, cluster.services),
    stop: () => cluster.stop(),
  };
  const handle: EmbeddedCluster = addClientOptions(
    createRootHandle(Object.assign(state, access), methods),
    () => clusterClientOptions(state.urls, cluster.members[0]!.node.clientAccess),
  );
  return handle;
}

/** Returns undefined unless the value has the form `{ database }`. */
function readPinnedSlot(value: unknown): number | undefined {
  if (!isObject(value) || !("database" in value) || "start" in value) return undefined;
  return pinnedSlotOf(readInteger("database", value["database"], 1, PINNED_SLOTS.length));
}

function readSlot(key: unknown): number {
  const pinned = readPinnedSlot(key);
  if (pinned !== undefined) return pinned;
  if (typeof key !== "string" && typeOf(key) !== "Uint8Array")
    throw invalid("key", "a string or a Uint8Array", key);
  return slotOfKey(key as string | Uint8Array);
}

function readCondition(value: unknown): ClusterCondition | ClusterPredicate {
  if (typeof value === "function") return value as ClusterPredicate;
  const condition = CONDITIONS.find((each) => each === value);
  if (condition !== undefined) return condition;
  throw invalid(
    "the condition of until",
    `${CONDITIONS.map((each) => `"${each}"`).join(", ")} or a function`,
    value,
  );
}

function readSlotRanges(value: unknown): readonly SlotRange[] {
  if (!Array.isArray(value)) throw invalid("slots", "an array such as [{ start: 0, end: 99 }]", value);
  if (value.length === 0) throw new ArgumentError("slots is empty: there is nothing to move");
  return value.map((each: unknown, i) => {
    const pinned = readPinnedSlot(each);
    if (pinned !== undefined) return { start: pinned, end: pinned };
    const range = readObject(`slots[${i}]`, each);
    const start = readInteger(`slots[${i}].start`, range["start"], 0, LAST_SLOT);
    return { start, end: readInteger(`slots[${i}].end`, range["end"], start, LAST_SLOT) };
  });
}
