// Copies function libraries (FUNCTION LOAD) to a master that joins a cluster. Masters do not propagate
// functions to each other.
import { librariesIn } from "../client/replies.ts";
import type { Requester } from "../client/info.ts";

const librariesOf = async (node: Requester): Promise<ReadonlyMap<string, string>> =>
  librariesIn(await node.ask("FUNCTION", "LIST", "WITHCODE"));

/**
 * Loads the libraries of one node into another.
 * @param onSkipped called with a message for each library that cannot be copied
 * @param existing what to do with a library that the target already has under the same name
 */
export async function copyFunctions(
  from: Requester,
  to: Requester,
  onSkipped: (message: string) => void,
  existing: "replace" | "keep" = "replace",
): Promise<void> {
  const kept = existing === "keep" ? await librariesOf(to) : undefined;
  for (const [name, code] of await librariesOf(from)) {
    if (kept?.has(name)) continue;
    // Replies are decoded as UTF-8, so invalid bytes have been replaced and the code would be corrupted.
    if (code.includes("\ufffd"))
      onSkipped(
        `Library ${name} was skipped because it is not valid UTF-8. Copy it with FUNCTION DUMP and FUNCTION RESTORE.`,
      );
    else await to.ask("FUNCTION", "LOAD", "REPLACE", code);
  }
}
