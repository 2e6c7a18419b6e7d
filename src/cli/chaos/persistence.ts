// Queries a node's role and persistence settings for `slotmesh chaos restart`. By default, the nodes of a
// cluster in a temporary directory have no persistence, so a restart can lose their keys.
import { readInfo } from "../../client/info.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import { absolute, exists } from "../../io/disk.ts";
import type { CommandLink } from "../../client/command-link.ts";

export interface NodeData {
  readonly role: "master" | "replica" | "sentinel";
  /** Number of keys that the node loaded from a snapshot at startup. */
  readonly loadedKeys: number;
  /**
   * The snapshot file of a node that has neither save points nor an AOF. Undefined if the node has save
   * points or an AOF, or if the node rejects CONFIG GET.
   */
  readonly unmaintainedSnapshot: { readonly path: string; readonly exists: boolean } | undefined;
}

export async function describeData(link: CommandLink): Promise<NodeData> {
  const info = await readInfo(link);
  const isSentinel = info.get("redis_mode") === "sentinel";
  const [save, appendonly, dir, name] = await Promise.all(
    ["save", "appendonly", "dir", "dbfilename"].map((directive) => readDirective(link, directive)),
  );
  const path = save === "" && appendonly === "no" && dir && name ? absolute(name, dir) : undefined;
  return {
    role: isSentinel ? "sentinel" : info.get("role") === "master" ? "master" : "replica",
    loadedKeys: Number(info.get("rdb_last_load_keys_loaded")),
    unmaintainedSnapshot: path === undefined ? undefined : { path, exists: exists(path) },
  };
}

async function readDirective(link: CommandLink, name: string): Promise<string | undefined> {
  const reply = await link.ask("CONFIG", "GET", name).catch(ignoreErrorReply); // a sentinel, or CONFIG was renamed
  return Array.isArray(reply) ? String(reply[1]) : undefined;
}
