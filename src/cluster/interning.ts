// String interning for node ids and addresses. Each heartbeat looks up and compares about a dozen of them.
// Interned strings compare by reference, whereas two copies are compared character by character, usually with
// CPU cache misses.

/**
 * Twice the number of ids and addresses in the largest cluster (see state.ts). If a peer sends more, the
 * table is cleared.
 */
const MAX_STRINGS = 16_384;

const texts = new Map<string, string>();

/**
 * Returns a string equal to `text`, normally the same instance as on earlier calls.
 * @param text must be short, because the table retains it
 */
export function intern(text: string): string {
  const known = texts.get(text);
  if (known !== undefined) return known;
  if (texts.size === MAX_STRINGS) texts.clear();
  texts.set(text, text);
  return text;
}
