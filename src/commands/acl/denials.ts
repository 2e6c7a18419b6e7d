// The replies to a denied request. Redis words them differently for a client, for EXEC and for a script.
import { MAX_LOGGED_NAME_BYTES } from "../../acl/denial-log.ts";
import { byteText } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Denial } from "../permissions.ts";
import type { Row } from "../table.ts";

/** Valkey's wording, because Redis has no rules for databases. */
const DATABASE_DENIED = "No permissions to access database";

function denialText({ reason, wrapped }: Denial, { fullName }: Row, userName: string): string {
  if (reason === "database") return DATABASE_DENIED;
  return reason === "command"
    ? `User ${userName} has no permissions to run the '${wrapped ?? fullName}' command`
    : `No permissions to access a ${reason}`;
}

export const requestDenied = (denial: Denial, row: Row, userName: string): ReplyError =>
  new ReplyError(`NOPERM ${denialText(denial, row, userName)}`);

export const scriptCallDenied = (denial: Denial, row: Row, userName: string): ReplyError =>
  new ReplyError(`ERR ACL failure in script: ${denialText(denial, row, userName)}`);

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

export const sortPatternDenied = (option: "BY" | "GET"): ReplyError =>
  new ReplyError(`ERR ${option} option of SORT denied due to insufficient ACL permissions.`);

/** Returns the name of the denied command, key, channel or database. */
export function deniedName({ reason, index, wrapped }: Denial, { fullName }: Row, args: Args): string {
  if (reason === "command" || (reason === "database" && index === 0)) return wrapped ?? fullName;
  return index === 0 ? "*" : byteText(args.view(index).subarray(0, MAX_LOGGED_NAME_BYTES));
}
