// Reads the function libraries of a live deployment.
import { type Deployment, proxyRemedyOf } from "../../deployment.ts";
import type { Master } from "./masters.ts";
import { readOptionalInfo } from "../../../client/info.ts";
import { isRefusal, isUnknownCommand, librariesIn } from "../../../client/replies.ts";

export const librariesDenied = (source: Deployment): string =>
  `Function libraries are left out, because the server denies FUNCTION LIST. ${proxyRemedyOf(source) ?? "Allow it with +function|list."}`;

/**
 * Returns the names of the distinct libraries of all masters, by their code as a byte string. Two libraries have the same name if
 * the masters disagree. Returns undefined if a master denies FUNCTION LIST, and may have libraries.
 */
export async function readLibraries(masters: readonly Master[]): Promise<Map<string, string> | undefined> {
  const libraries = new Map<string, string>();
  for (const { link } of masters) {
    const reply = await link.askRaw("FUNCTION", "LIST", "WITHCODE");
    // FUNCTION and PEXPIRETIME both came with Redis 7.0. A server that lacks only FUNCTION has disabled it.
    if (isUnknownCommand(reply) && isUnknownCommand(await link.askRaw("PEXPIRETIME", ""))) continue;
    if (isRefusal(reply)) {
      if ((await readOptionalInfo(link, "memory")).get("number_of_libraries") === "0") continue;
      return undefined;
    }
    for (const [name, code] of librariesIn(link.checked("FUNCTION LIST", reply))) libraries.set(code, name);
  }
  return libraries;
}
