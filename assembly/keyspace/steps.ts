// The size of a step for the commands that are prepared in steps: CLUSTER FLUSHSLOT, XREADGROUP CLAIM, and trims
// under DELREF or ACKED.

/**
 * The keys, entries or pending IDs of one step, which takes less than a millisecond. A command with no more than
 * these needs no preparation. The debug build's steps are tiny, so that tests with little data run many.
 */
export const STEP_ITEMS: u32 = ASC_NO_ASSERT ? 4096 : 4;

export function stepItems(): u32 {
  return STEP_ITEMS;
}
