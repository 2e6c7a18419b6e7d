// Combines the replies to key queries.
import type { BigKeys, KeyPage, KeyRef, Merged, NodeFailure } from "../../keys/model.ts";
import { shortList } from "./format.ts";
import { groupsOf } from "./groups.ts";

const MIN_NEW_KEYS = 50;
/** Keeps a rare pattern from scanning a whole large cluster unasked. */
const MAX_SCAN_REQUESTS = 20;
const BIG_KEYS_SHOWN = 50;

/** Returns one line for each distinct reason. */
export function failureLines(failures: readonly NodeFailure[]): string[] {
  return groupsOf(failures, ({ reason }) => reason).map(
    ([reason, group]) => `${shortList([...new Set(group.map(({ node }) => node))], 3)}: ${reason}`,
  );
}

/** SCAN may return a key twice. Truncated names that are equal may still be different keys. */
function joined<Item extends KeyRef>(earlier: Merged<Item> | undefined, later: Merged<Item>): Merged<Item> {
  const items = [...(earlier?.items ?? []), ...later.items];
  const distinct = new Map(items.map((item, i) => [item.isTruncated ? i : `${item.node} ${item.key}`, item]));
  return { items: [...distinct.values()], failures: [...(earlier?.failures ?? []), ...later.failures] };
}

/** Starts or continues a scan, through short and empty pages. The result includes the earlier keys. */
export async function scanMore(
  earlier: KeyPage | undefined,
  readPage: (cursor: string | undefined) => Promise<KeyPage>,
): Promise<KeyPage> {
  let found: KeyPage = earlier ?? { items: [], failures: [] };
  const wanted = found.items.length + MIN_NEW_KEYS;
  for (let i = 0; i < MAX_SCAN_REQUESTS; i++) {
    const page = await readPage(found.cursor);
    found = { ...joined(found, page), cursor: page.cursor };
    if (found.cursor === undefined || found.items.length >= wanted) break;
  }
  return found;
}

export function mergeBigKeys(earlier: BigKeys | undefined, later: BigKeys): BigKeys {
  const { items, failures } = joined(earlier, later);
  return {
    items: items.toSorted((a, b) => b.memoryBytes - a.memoryBytes).slice(0, BIG_KEYS_SHOWN),
    failures,
    scanned: (earlier?.scanned ?? 0) + later.scanned,
    cursor: later.cursor,
  };
}
