// Finds the keys that use the most memory, one batch at a time.
import { bytesOf } from "../../base/byte-text.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { isErrorReply, shortReasonOf } from "../../client/errors.ts";
import { askAboutKey, redirectOf } from "./key-requests.ts";
import type { BigKeys } from "./model.ts";
import type { NamedNode } from "./node-queries.ts";
import { scanBatch, typedKey } from "./scan-batch.ts";

const BATCH_KEYS = 3000;
const TOP_KEYS = 20;

/** Returns the largest keys of the next batch, largest first. Throws an OperatorError if the cursor is invalid. */
export async function findBigKeys(masters: readonly NamedNode[], cursor?: string): Promise<BigKeys> {
  const { items, matched, ...rest } = await scanBatch(masters, {
    pattern: "*",
    cursor,
    wanted: BATCH_KEYS,
    inspect: largestOnNode,
  });
  return { ...rest, items: largest(items), scanned: matched };
}

async function largestOnNode(
  link: CommandLink,
  keys: readonly string[],
  node: string,
): Promise<BigKeys["items"]> {
  const sized = await Promise.all(keys.map(async (key) => ({ key, memoryBytes: await memoryOf(link, key) })));
  const top = largest(sized.filter(({ memoryBytes }) => memoryBytes > 0));
  return Promise.all(
    top.map(async ({ key, memoryBytes }) => Object.assign(await typedKey(link, key, node), { memoryBytes })),
  );
}

/** Returns 0 if the key was deleted or migrated after the scan, or is outside the ACL user's key patterns. */
async function memoryOf(link: CommandLink, key: string): Promise<number> {
  try {
    return Number(await askAboutKey(link, "MEMORY", "USAGE", bytesOf(key)));
  } catch (error) {
    const isKeyDenied = isErrorReply(error, "NOPERM ") && shortReasonOf(error).includes(" to access ");
    if (isKeyDenied || redirectOf(error) !== undefined) return 0;
    throw error;
  }
}

const largest = <Item extends { readonly memoryBytes: number }>(items: readonly Item[]): Item[] =>
  items.toSorted((a, b) => b.memoryBytes - a.memoryBytes).slice(0, TOP_KEYS);
