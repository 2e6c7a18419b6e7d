// An owner that does not bind connections has no terms, so WAIT cannot ask it for them.
import type { ShardLink } from "../../upstream/link.ts";
import { OWNER_PROBE, runOn } from "../own-requests.ts";

/** Resolves to true if the links that have carried the writes still lead to the owner. */
export async function leadToOwner(links: readonly ShardLink[]): Promise<boolean> {
  const probes = await Promise.allSettled(links.map((link) => runOn(link, OWNER_PROBE)));
  return probes.every(({ status }) => status === "fulfilled");
}
