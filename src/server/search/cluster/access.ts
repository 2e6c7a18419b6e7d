// Decides what a connection may do with REPLCONF SEARCH. The command gives a user nothing that the user lacks.
import { READ_WRITE } from "../../../acl/pattern-set.ts";
import type { Selector } from "../../../acl/selector.ts";
import type { User } from "../../../acl/users.ts";
import { allowsRow } from "../../../commands/permissions.ts";
import type { CommandTable } from "../../../commands/table.ts";
import { isRead, type Request } from "../../../search/cluster/messages.ts";

/** False for a command that `rename-command` has renamed or removed. */
export function canRun(
  table: CommandTable,
  user: User,
  name: string,
  also?: (selector: Selector) => boolean,
): boolean {
  const row = table.named(name);
  if (row?.fullName !== name || !table.isCallable(row)) return false;
  return user.rules.selectors.some((selector) => allowsRow(selector, row) && (also?.(selector) ?? true));
}

/** PSYNC reads every key, so its user gains nothing from a search in another user's name. */
export const mayRead = (table: CommandTable, user: User): boolean =>
  !user.isRestricted || canRun(table, user, "psync");

/** A user who may run CLUSTER FLUSHSLOT can already delete any key. */
export const mayWrite = (table: CommandTable, user: User): boolean =>
  canRun(table, user, "cluster|flushslot", ({ keys }) => keys.includes("*", READ_WRITE));

/** True for a request that changes definitions or documents, or checks that it could. */
export const needsWriteAccess = (request: Request): boolean =>
  request.type === "query" ? !isRead(request) : !["read", "cursor", "compare"].includes(request.type);
