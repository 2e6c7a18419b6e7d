// The names that stalled-fsync.ts shares with its preload, which cannot import bun:test.

/** A file in the node's directory. It contains a regular expression, and the stall lasts until it is deleted. */
export const STALL_FILE = "stall-fsync";
/** The node prints this text when the stall begins. */
export const STALL_MESSAGE = "The test stalls this fsync of nodes.conf";
