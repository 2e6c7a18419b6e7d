// Derives from a command's row which writes its reply may reveal (connections/write-generations.ts).
import type { Row } from "../../commands/table.ts";

/** The reply reveals at most the keys that the command looks up. The commands of a script or a transaction count one by one. */
export const REVEALS_KEYS = 0;
/** The reply may reveal any earlier write. */
export const REVEALS_ALL = 1;
/** Like REVEALS_ALL, and the command may change the result of any later read. */
export const CHANGES_ALL = 2;

export function replyScopeOf({ command, group }: Row): number {
  const { flags, keys = [], runs, usesDatabase } = command;
  if (runs !== undefined) return REVEALS_KEYS;
  const namesItsKeys = usesDatabase !== true && keys.some((spec) => !spec.flags.includes("not_key"));
  if (flags.includes("write")) return namesItsKeys ? REVEALS_ALL : CHANGES_ALL;
  if (flags.includes("readonly")) return namesItsKeys ? REVEALS_KEYS : REVEALS_ALL;
  // ASKING, READONLY and READWRITE change only the connection.
  if (group === "cluster" && flags.includes("fast")) return REVEALS_KEYS;
  return group === "connection" || group === "transactions" ? REVEALS_KEYS : REVEALS_ALL;
}

/** Returns true if a request's arguments name all keys that its reply may reveal, apart from linked keys. */
export function namesRevealedKeys(row: Row): boolean {
  const { keys = [], runs } = row.command;
  return (
    replyScopeOf(row) === REVEALS_KEYS && runs === undefined && keys.every(({ find }) => find !== "unknown")
  );
}
