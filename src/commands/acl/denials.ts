// The replies to a denied request. Redis words them differently for a client, for EXEC and for a script.
import { MAX_LOGGED_NAME_BYTES } from "../../acl/denial-log.ts";
import { byteText } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Denial } from "../permissions.ts";
import type { Row } from "../table.ts";

/** Valkey's wording under each `compat-version`, because Redis has no rules for databases. */
const DATABASE_DENIED = "No permissions to access database";

/** The wording of Redis 8, for clients and scripts. */
export function denialText({ reason, wrapped }: Denial, { fullName }: Row, userName: string): string {
  if (reason === "database") return DATABASE_DENIED;
  return reason === "command"
    ? `User ${userName} has no permissions to run the '${wrapped ?? fullName}' command`
    : `No permissions to access a ${reason}`;
}

export function requestDenied({ reason, wrapped }: Denial, { fullName }: Row): ReplyError {
  if (reason === "database") return new ReplyError(`NOPERM ${DATABASE_DENIED}`);
  const action =
    reason === "command"
      ? `run the '${wrapped ?? fullName}' command`
      : `access one of the ${reason}s used as arguments`;
  return new ReplyError(`NOPERM this user has no permissions to ${action}`);
}

const IN_EXEC = {
  database: "no permission",
  command: "no permission to execute the command or subcommand",
  key: "no permission to touch the specified keys",
  channel: "no permission to access one of the channels used as arguments",
} as const;

export function queuedRequestDenied({ reason }: Denial): ReplyError {
  return new ReplyError(
    "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
      `This command is no longer allowed for the following reason: ${IN_EXEC[reason]}`,
  );
}

const IN_SCRIPT = {
  command: "run this command or subcommand",
  key: "access at least one of the keys mentioned in the command arguments",
  channel: "publish to the channel mentioned in the command",
} as const;

export function scriptCallDenied({ reason }: Denial): string {
  if (reason === "database") return `ERR ACL failure in script: ${DATABASE_DENIED}`;
  return `ERR The user executing the script can't ${IN_SCRIPT[reason]}`;
}

export const sortPatternDenied = (option: "BY" | "GET"): ReplyError =>
  new ReplyError(`ERR ${option} option of SORT denied due to insufficient ACL permissions.`);

/** Returns the name of the denied command, key, channel or database. */
export function deniedName({ reason, index, wrapped }: Denial, { fullName }: Row, args: Args): string {
  if (reason === "command" || (reason === "database" && index === 0)) return wrapped ?? fullName;
  return index === 0 ? "*" : byteText(args.view(index).subarray(0, MAX_LOGGED_NAME_BYTES));
}
