// Lists the keys that match a pattern on all masters, one page at a time.
import { unescapeBytes } from "../../base/key-text.ts";
import type { KeyPage } from "./model.ts";
import type { NamedNode } from "./node-queries.ts";
import { scanBatch, typedKey } from "./scan-batch.ts";

const PAGE_KEYS = 100;

/**
 * Like SCAN, may return a key more than once. Throws an OperatorError if the cursor is invalid.
 * @param pattern a glob, escaped as in key-text.ts. An empty pattern matches all keys.
 */
export async function scanKeys(
  masters: readonly NamedNode[],
  pattern: string,
  cursor?: string,
): Promise<KeyPage> {
  const batch = await scanBatch(masters, {
    pattern: unescapeBytes(pattern) || "*",
    cursor,
    wanted: PAGE_KEYS,
    inspect: (link, keys, node) => Promise.all(keys.map((key) => typedKey(link, key, node))),
  });
  return {
    items: batch.items.filter(({ type }) => type !== "none"),
    failures: batch.failures,
    cursor: batch.cursor,
  };
}
