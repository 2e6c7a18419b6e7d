// Warns if, after `slotmesh config set`, an eviction policy can reach a pinned database.
import { printableLine } from "../../base/printable.ts";
import { ignoreNodeFailure } from "../../client/errors.ts";
import { PINNED_DIRECTIVE, pinnedKeysIn, readPinnedInfo } from "../pinned/databases.ts";
import {
  type EvictionFacts,
  EXEMPT_DIRECTIVE,
  findEvictionRisk,
  parseDatabases,
} from "../pinned/eviction.ts";
import { readSettings, type Server } from "./node-settings.ts";

const DIRECTIVES = ["maxmemory", "maxmemory-policy", EXEMPT_DIRECTIVE, PINNED_DIRECTIVE];

/** Returns lines for the plan. Skips the nodes that cannot be read. */
export async function evictionWarnings(
  servers: readonly Server[],
  name: string,
  value: string,
): Promise<string[]> {
  if (!DIRECTIVES.includes(name)) return [];
  const read = async (server: Server): Promise<EvictionFacts | undefined> => {
    const settings = new Map(await readSettings(server, ...DIRECTIVES)).set(name, value.toLowerCase());
    if (settings.get(PINNED_DIRECTIVE) !== "yes") return undefined;
    return {
      policy: settings.get("maxmemory-policy"),
      exempt: parseDatabases(settings.get(EXEMPT_DIRECTIVE)),
      used: [...pinnedKeysIn(await readPinnedInfo(server)).keys()],
    };
  };
  const nodes = await Promise.all(servers.map((server) => read(server).catch(ignoreNodeFailure)));
  const risk = findEvictionRisk(nodes.filter((node) => node !== undefined));
  return risk === undefined ? [] : [printableLine(`Warning: ${risk.message}`), risk.remedy];
}
