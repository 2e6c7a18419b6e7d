// Reads the function libraries of a live deployment.
import type { Master } from "./masters.ts";
import { bulkOf, fieldOf, isRefusal, isUnknownCommand, itemsOf, textOf } from "./replies.ts";

export const LIBRARIES_DENIED =
  "Function libraries are left out, because the server denies FUNCTION LIST. Allow it with +function|list.";

export interface Library {
  readonly name: Uint8Array;
  readonly code: Uint8Array;
}

/**
 * Returns the distinct libraries of all masters, by their code as a byte string. Two libraries have the same name if
 * the masters disagree. Returns undefined if a master denies FUNCTION LIST.
 */
export async function readLibraries(masters: readonly Master[]): Promise<Map<string, Library> | undefined> {
  const libraries = new Map<string, Library>();
  for (const { link } of masters) {
    const reply = await link.askRaw("FUNCTION", "LIST", "WITHCODE");
    // FUNCTION and PEXPIRETIME both came with Redis 7.0. A server that lacks only FUNCTION has disabled it.
    if (isUnknownCommand(reply) && isUnknownCommand(await link.askRaw("PEXPIRETIME", ""))) continue;
    if (isRefusal(reply)) return undefined;
    for (const library of itemsOf(link.checked("FUNCTION LIST", reply))) {
      const code = bulkOf(fieldOf(library, "library_code"));
      libraries.set(textOf(code), { name: bulkOf(fieldOf(library, "library_name")), code });
    }
  }
  return libraries;
}
