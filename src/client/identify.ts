// Finds out what kind of server is at an address. A user may be denied any request except HELLO, and an old
// server or a proxy may lack HELLO, so each request has a fallback.
import { type Info, isClusterOk, type Release, releaseIn } from "../resp/info-fields.ts";
import { fieldsOf } from "../resp/reply-reader.ts";
import { errorReplyOf, ignoreErrorReply, ignoreRefused, isErrorReply } from "./errors.ts";
import { readClusterInfo, readInfo, type Requester } from "./info.ts";

export interface ServerIdentity extends Release {
  /**
   * `single` is a standalone server or a solo node. `cluster` is any other node in cluster mode, even one that has
   * joined no cluster. Only INFO reveals a `proxy`, which otherwise counts as `single`.
   */
  readonly kind: "cluster" | "single" | "sentinel" | "proxy";
  /** True for a cluster node and for a solo node. */
  readonly isClusterMode: boolean;
  /** True if a node in cluster mode is known to see no assigned slot. */
  readonly lacksSlots: boolean;
  /** The default sections. Empty if the server denies INFO. */
  readonly info: Info;
}

/** The number of words in a line of CLUSTER NODES without slots. */
const NODE_LINE_WORDS = 8;

/** True if CLUSTER INFO is that of a solo node. Any other node without an assigned slot is down. */
export const isSolo = (clusterInfo: Info | undefined): boolean =>
  isClusterOk(clusterInfo) && clusterInfo?.get("cluster_slots_assigned") === "0";

/** Rejects if the connection fails, if the server needs a login, or if a node in cluster mode is loading its data. */
export async function identify(server: Requester): Promise<ServerIdentity> {
  // HELLO works while a script is running.
  const info: Info =
    (await readInfo(server).catch((error: unknown) =>
      isErrorReply(error, "BUSY ") ? undefined : ignoreRefused(error),
    )) ?? new Map();
  const facts = { ...releaseIn(info), info, isClusterMode: false, lacksSlots: false };
  // The proxy calls itself standalone, but lists its shards.
  if (info.has("shard0")) return { ...facts, kind: "proxy" };
  const mode = modeIn(info) ?? (await askMode(server));
  if (mode !== "cluster") return { ...facts, kind: mode === "sentinel" ? "sentinel" : "single" };

  const clusterInfo = await readClusterInfo(server).catch(ignoreRefused);
  const lacksSlots = clusterInfo
    ? clusterInfo.get("cluster_slots_assigned") === "0"
    : await isUnjoined(server);
  // Without CLUSTER INFO, assume the default: only slotmesh has solo mode, and has it enabled.
  const isSingle = clusterInfo
    ? isSolo(clusterInfo)
    : lacksSlots && (facts.product ?? "slotmesh") === "slotmesh";
  return { ...facts, kind: isSingle ? "single" : "cluster", isClusterMode: true, lacksSlots };
}

function modeIn(info: Info): string | undefined {
  if (info.get("cluster_enabled") === "1") return "cluster";
  return (
    info.get("redis_mode") ??
    info.get("server_mode") ??
    (info.has("cluster_enabled") ? "standalone" : undefined)
  );
}

/** In doubt, returns `cluster`: a node that passed for a single server would hide the other shards. */
async function askMode(server: Requester): Promise<string> {
  const mode = fieldsOf(await server.ask("HELLO", 2).catch(ignoreErrorReply)).get("mode");
  if (mode !== undefined) return String(mode);
  const reply = await server.ask("CLUSTER", "NODES").then(() => "", errorReplyOf);
  return reply?.includes("cluster support disabled") ? "standalone" : "cluster";
}

/** True if CLUSTER NODES lists one node without slots. */
async function isUnjoined(server: Requester): Promise<boolean> {
  const text = await server.ask("CLUSTER", "NODES").catch(ignoreRefused);
  return String(text).trim().split(/\s+/).length === NODE_LINE_WORDS;
}
