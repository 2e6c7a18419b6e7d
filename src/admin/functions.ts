// Copies function libraries (FUNCTION LOAD) to a master that joins a cluster. Masters do not propagate
// functions to each other.
import type { Part } from "../resp/encode.ts";
import { fieldsOf, type ReplyValue } from "../resp/reply-reader.ts";

interface NodeClient {
  ask(...request: readonly Part[]): Promise<ReplyValue>;
}

interface Library {
  readonly name: string;
  readonly code: string;
}

async function librariesOf(node: NodeClient): Promise<readonly Library[]> {
  const libraries = (await node.ask("FUNCTION", "LIST", "WITHCODE")) as readonly (readonly ReplyValue[])[];
  return libraries.map(fieldsOf).map((fields) => ({
    name: String(fields.get("library_name")),
    code: String(fields.get("library_code")),
  }));
}

/**
 * Loads the libraries of one node into another.
 * @param onSkipped called with a message for each library that cannot be copied
 * @param existing what to do with a library that the target already has under the same name
 */
export async function copyFunctions(
  from: NodeClient,
  to: NodeClient,
  onSkipped: (message: string) => void,
  existing: "replace" | "keep" = "replace",
): Promise<void> {
  const kept = new Set(existing === "keep" ? (await librariesOf(to)).map(({ name }) => name) : []);
  for (const { name, code } of await librariesOf(from)) {
    if (kept.has(name)) continue;
    // Replies are decoded as UTF-8, so invalid bytes have been replaced and the code would be corrupted.
    if (code.includes("\ufffd"))
      onSkipped(
        `Library ${name} was skipped because it is not valid UTF-8. Copy it with FUNCTION DUMP and FUNCTION RESTORE.`,
      );
    else await to.ask("FUNCTION", "LOAD", "REPLACE", code);
  }
}
