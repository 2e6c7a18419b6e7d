// Ids and addresses of nodes, interned: equal ones are one string in the process. Each heartbeat looks up and compares a dozen of
// them. Two copies of a text are compared character by character, in memory that has long left the processor's caches.

/** Twice the ids and addresses of the largest cluster (see state.ts). A peer may make up more: then all are forgotten. */
const MOST_TEXTS = 16_384;

const texts = new Map<string, string>();

/**
 * A string that is equal to `text`, and mostly the same one as the last time.
 * @param text a short one: it is kept
 */
export function intern(text: string): string {
  const known = texts.get(text);
  if (known !== undefined) return known;
  if (texts.size === MOST_TEXTS) texts.clear();
  texts.set(text, text);
  return text;
}
