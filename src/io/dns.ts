// Host name resolution.
import { builtin } from "./runtime.ts";

/**
 * Resolves a host name to its first address with the system resolver. Returns undefined if the lookup fails.
 */
export async function resolveHost(name: string): Promise<string | undefined> {
  try {
    const { address } = await builtin("node:dns/promises").lookup(name);
    return address;
  } catch {
    return undefined;
  }
}
