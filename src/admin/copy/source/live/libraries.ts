// Reads the function libraries of a live deployment.
import type { Master } from "./masters.ts";
import { bulkOf, isRefusal, isUnknownCommand, itemsOf, type Reply, textOf } from "./replies.ts";

export const LIBRARIES_DENIED =
  "Function libraries are left out, because the server denies FUNCTION LIST. Allow it with +function|list.";

/** Returns the source code by library name, which is a byte string. Undefined if a master denies FUNCTION LIST. */
export async function readLibraries(
  masters: readonly Master[],
): Promise<Map<string, Uint8Array> | undefined> {
  const libraries = new Map<string, Uint8Array>();
  for (const { link, shard } of masters) {
    const reply = await link.reply("FUNCTION", "LIST", "WITHCODE");
    // Redis has functions since 7.0, so a newer server has disabled the command.
    if (isUnknownCommand(reply) && !(shard.product === "Redis" && parseInt(shard.version ?? "", 10) >= 7))
      continue;
    if (isRefusal(reply)) return undefined;
    for (const library of itemsOf(link.checked("FUNCTION LIST", reply)).map(itemsOf))
      libraries.set(textOf(fieldOf(library, "library_name")), bulkOf(fieldOf(library, "library_code")));
  }
  return libraries;
}

const fieldOf = (map: readonly Reply[], name: string): Reply | undefined =>
  map.find((_, i) => i % 2 === 1 && textOf(map[i - 1]) === name);
