// Decides what a connection may do with REPLCONF SEARCH and REPLCONF SERIES. They give a user nothing that the user lacks.
import { READ_WRITE } from "../../../acl/pattern-set.ts";
import type { Selector } from "../../../acl/selector.ts";
import type { User, Users } from "../../../acl/users.ts";
import { allowsRow } from "../../../commands/permissions.ts";
import type { CommandTable } from "../../../commands/table.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { isRead, type Request } from "../../../search/cluster/messages.ts";
import { echo } from "../../../search/query/errors.ts";
import type { ClientConnection } from "../../connections/client.ts";

/** Names the user of the library's `command()`, and of the node's own requests. No ACL user can have this name. */
export const SUPERUSER = " ";

/** Returns the name under which a request travels to other nodes. */
export const nameOf = (users: Users, user: User): string =>
  user === users.superuser ? SUPERUSER : user.name;

/** The reverse of `nameOf`. Throws a ReplyError. */
export function userOf(users: Users, name: string, nodeId: string): User {
  if (name === SUPERUSER) return users.superuser;
  const user = users.get(name);
  if (user?.rules.isEnabled !== true)
    throw new ReplyError(`NOPERM the user '${echo(name)}' is missing or disabled on node ${nodeId}`);
  return user;
}

/** Throws a ReplyError unless the connection may send this option of REPLCONF. */
export function checkPeer(table: CommandTable, client: ClientConnection, option: "SEARCH" | "SERIES"): void {
  if (!mayRead(table, client.user))
    throw new ReplyError(`NOPERM REPLCONF ${option} needs the permission to run PSYNC`);
  if (client.cannotBlock || client.kind !== "normal")
    throw new ReplyError(`ERR REPLCONF ${option} is not allowed in a transaction or a replication stream`);
}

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
