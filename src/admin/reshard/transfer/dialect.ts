// Determines how two masters can exchange slots. slotmesh, Valkey and Redis each have their own protocol for
// atomic migration, so unlike servers move slots key by key.
import { ignoreErrorReply, ignoreReply } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { releaseIn } from "../../../resp/info-fields.ts";
import type { LiveNode } from "../../live-cluster.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";

/** A node's protocol for atomic migration. Redis before 8.4 and Valkey before 9 have none. */
export type Dialect = "slotmesh" | "valkey" | "redis" | "none";

/** A master that gives or takes slots. */
export interface MoveEnd {
  readonly node: LiveNode;
  readonly dialect: Dialect;
}

export interface Pair {
  readonly source: MoveEnd;
  readonly target: MoveEnd;
}

export type Method = "MIGRATESLOTS" | "MIGRATION IMPORT" | "key by key";

export function methodOf({ source, target }: Pair): Method {
  if (source.dialect !== target.dialect || source.dialect === "none") return "key by key";
  return source.dialect === "redis" ? "MIGRATION IMPORT" : "MIGRATESLOTS";
}

export async function dialectOf(node: LiveNode): Promise<Dialect> {
  if ((await askIfSupported(node, "GETSLOTMIGRATIONS")) !== undefined)
    return (await isValkey(node)) ? "valkey" : "slotmesh";
  return (await askIfSupported(node, "MIGRATION", "STATUS", "ID", "none")) === undefined ? "none" : "redis";
}

/** Sends a CLUSTER subcommand. Returns undefined if the server does not have it. */
export const askIfSupported = (
  node: LiveNode,
  ...words: readonly string[]
): Promise<ReplyValue | undefined> =>
  node.ask("CLUSTER", ...words).catch(ignoreReply(/unknown (sub)?command/i));

export async function isValkey(node: LiveNode): Promise<boolean> {
  return releaseIn(await readInfo(node, "server").catch(ignoreErrorReply)).product === "Valkey";
}
