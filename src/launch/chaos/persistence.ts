// What `slotmesh chaos restart` needs to know about a node's data: the nodes of a temporary cluster have no persistence.
import { absolute, exists } from "../../io/disk.ts";
import { ReplyError } from "../../resp/errors.ts";
import { infoFields } from "../../resp/info-fields.ts";
import type { CommandLink } from "../command-link.ts";

export interface NodeData {
  readonly role: "master" | "replica" | "sentinel";
  /** Keys that the node loaded from a snapshot at its start. */
  readonly loadedKeys: number;
  /** The snapshot of a node that has neither save points nor an AOF. Undefined if it has one of them, or refuses CONFIG. */
  readonly unmaintainedSnapshot: { readonly path: string; readonly exists: boolean } | undefined;
}

export async function describeData(link: CommandLink): Promise<NodeData> {
  const info = infoFields(await link.text("INFO"));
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
  try {
    const reply = await link.ask("CONFIG", "GET", name);
    return Array.isArray(reply) ? String(reply[1]) : undefined;
  } catch (error) {
    if (error instanceof ReplyError) return undefined; // a sentinel, or CONFIG was renamed
    throw error;
  }
}
