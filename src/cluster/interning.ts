// String interning for node ids and addresses. Handling one heartbeat looks up and compares about a dozen
// such strings. The JavaScript engine compares interned strings by reference. It compares two separate copies
// character by character, usually with CPU cache misses.

/**
 * Limit on the size of the table, which is cleared when it is full. The limit is twice the number of ids and
 * addresses in the largest allowed cluster (MAX_NODES in state.ts).
 */
const MAX_STRINGS = 16_384;

/** The table of interned strings. Exported for tests. */
export const texts = new Map<string, string>();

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
