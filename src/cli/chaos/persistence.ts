// Queries a node's persistence settings for `slotmesh chaos restart`.
import { ignoreErrorReply } from "../../client/errors.ts";
import { absolute, exists } from "../../io/disk.ts";
import type { CommandLink } from "../../client/command-link.ts";

/**
 * Returns the snapshot file of a node that has neither save points nor an AOF. Returns undefined if the node has save
 * points or an AOF, or if it rejects CONFIG GET.
 */
export async function findUnmaintainedSnapshot(
  link: CommandLink,
): Promise<{ readonly path: string; readonly exists: boolean } | undefined> {
  const [save, appendonly, dir, name] = await Promise.all(
    ["save", "appendonly", "dir", "dbfilename"].map((directive) => readDirective(link, directive)),
  );
  const path = save === "" && appendonly === "no" && dir && name ? absolute(name, dir) : undefined;
  return path === undefined ? undefined : { path, exists: exists(path) };
}

async function readDirective(link: CommandLink, name: string): Promise<string | undefined> {
  const reply = await link.ask("CONFIG", "GET", name).catch(ignoreErrorReply); // a sentinel, or CONFIG was renamed
  return Array.isArray(reply) ? String(reply[1]) : undefined;
}
