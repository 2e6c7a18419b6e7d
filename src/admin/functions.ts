// Copies function libraries (FUNCTION LOAD) to a master that joins a cluster. Masters do not propagate
// functions to each other.
import { bytesOf } from "../base/byte-text.ts";
import type { CommandLink } from "../client/command-link.ts";
import { librariesIn } from "../client/replies.ts";

/** The code of a library need not be valid UTF-8. */
type Server = Pick<CommandLink, "askBytes">;

const librariesOf = async (node: Server): Promise<ReadonlyMap<string, string>> =>
  librariesIn(await node.askBytes("FUNCTION", "LIST", "WITHCODE"));

/**
 * Loads the libraries of one node into another.
 * @param existing what to do with a library that the target already has under the same name
 */
export async function copyFunctions(
  from: Server,
  to: Server,
  existing: "replace" | "keep" = "replace",
): Promise<void> {
  const kept = existing === "keep" ? await librariesOf(to) : undefined;
  for (const [name, code] of await librariesOf(from))
    if (!kept?.has(name)) await to.askBytes("FUNCTION", "LOAD", "REPLACE", bytesOf(code));
}
