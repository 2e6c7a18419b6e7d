// Checks a request against the rules of a pool's user. A shard sees only the proxy's own user, so this check
// also refuses the requests whose effects the proxy cannot determine. Inside scripts, the shard applies the
// rules (acl/script-user.ts).
import { READ, READ_WRITE } from "../../../acl/pattern-set.ts";
import type { User } from "../../../acl/users.ts";
import { requestDenied, sortPatternDenied } from "../../../commands/acl/denials.ts";
import { commandTable } from "../../../commands/families.ts";
import { PermissionCheck, wrappedRow } from "../../../commands/permissions.ts";
import { findSourceAndStoreKeys, findSourceKey, readSort } from "../../../commands/sort/request.ts";
import { type Row, UNKNOWN } from "../../../commands/table.ts";
import type { Args } from "../../../engine/args.ts";
import { ReplyError, SYNTAX } from "../../../resp/errors.ts";
import { decodeRequest } from "../../routing/request-table.ts";
import { bulksOf } from "../../upstream/reply-collector.ts";
import { hasUnambiguousKeys } from "./key-options.ts";

const LEARNED_COMMAND_DENIED = new ReplyError(
  "NOPERM the proxy cannot enforce this user's permissions for a command that only the shards know: this requires a user with '~* &* +@all'",
);
const UNNAMED_KEYS_DENIED = new ReplyError(
  "NOPERM the proxy cannot limit a search command to some keys: this requires a user with '~* +@search'",
);
const LABELS_DENIED = new ReplyError(
  "NOPERM the proxy cannot limit a selection by labels to some keys: this requires a user with '%R~*'",
);

/** A client's user and selected database. */
export interface Requester {
  readonly user: User;
  readonly profile: { readonly database: number };
}

const permissions = new PermissionCheck(commandTable);

/** True for SORT and SORT_RO, whose patterns name keys that no key spec can locate. */
export const hasSortPatterns = ({ command }: Row): boolean =>
  command.findKeys === findSourceKey || command.findKeys === findSourceAndStoreKeys;

/**
 * Returns the error for a restricted user's request, or undefined if the request is allowed.
 * @param id the ID in the built-in command table, or UNKNOWN
 */
export function refusalOf(client: Requester, id: number, args: Args): ReplyError | undefined {
  if (id === UNKNOWN) return LEARNED_COMMAND_DENIED;
  const row = commandTable.rows[id]!;
  const denial = permissions.denial(client.user, client.profile.database, id, args);
  if (denial !== undefined) return requestDenied(denial, row, client.user.name);
  const { findKeys, equivalents } = row.command;
  if (equivalents !== undefined && !canUseAllKeys(client, wrappedRow(commandTable, row, args) ?? row))
    return UNNAMED_KEYS_DENIED;
  const selectsByLabels = row.group === "timeseries" && row.command.coversCluster === true;
  if (selectsByLabels && !permissions.canReadAllKeys(client.user, client.profile.database, id, args))
    return LABELS_DENIED;
  if (findKeys !== undefined && !hasUnambiguousKeys(findKeys, args)) return SYNTAX;
  return hasSortPatterns(row) ? sortRefusalOf(client, row, args) : undefined;
}

/** Checks a queued or blocked request again, after the user's rules have changed. */
export function refusalOfEncoded(client: Requester, request: Uint8Array): ReplyError | undefined {
  if (!client.user.isRestricted) return undefined;
  const args = decodeRequest(request);
  return refusalOf(client, commandTable.resolveArgs(args), args);
}

/** False for a Pub/Sub message that is a keyspace notification of a database which the user may not access. */
export function canReceive(user: User, message: Uint8Array): boolean {
  if (user.databases === undefined) return true;
  const [word, name = ""] = bulksOf(message, 2);
  return user.canReceiveMessage(word === "pmessage" ? bulksOf(message, 3)[2]! : name);
}

/** A shard would limit the command to the keys of its own user, which is the proxy's. */
function canUseAllKeys({ user, profile }: Requester, { id, fullName, command }: Row): boolean {
  const access = command.flags.includes("write") ? READ_WRITE : READ;
  return user.rules.selectors.some(
    ({ commands, keys, databases }) =>
      databases?.has(profile.database) !== false &&
      commands.allowed[id] === 1 &&
      commands.trusts(fullName) &&
      keys.includes("*", access),
  );
}

function sortRefusalOf(
  { user, profile }: Requester,
  { id, command }: Row,
  args: Args,
): ReplyError | undefined {
  try {
    readSort(args, command.flags.includes("write"), (option, _pattern, isFirst) => {
      if (isFirst && !permissions.canReadAllKeys(user, profile.database, id, args))
        throw sortPatternDenied(option);
    });
    return undefined;
  } catch (error) {
    if (error instanceof ReplyError) return error;
    throw error;
  }
}
