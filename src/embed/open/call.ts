// Checks a call of `command()` against the command table. The package loads this file at the first call.
import { commandTable } from "../../commands/families.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import { encodeCall } from "../command.ts";
import { refuseConnectionState } from "../requests/request.ts";

/** Throws an Error if an argument is invalid, or if the command concerns the state of a connection. */
export function prepareCall(call: readonly unknown[]): {
  readonly request: Uint8Array;
  readonly isBlocking: boolean;
} {
  const request = encodeCall(call);
  const args = decodeRequest(request);
  const row = commandTable.rows[commandTable.resolveArgs(args)];
  refuseConnectionState(row);
  return { request, isBlocking: row !== undefined && canBlockOnKeys(row, args) };
}

/** WAIT and WAITAOF do not count: they refer to the earlier writes of their connection. */
function canBlockOnKeys({ command, fullName }: Row, args: Args): boolean {
  if (!fullName.startsWith("xread"))
    return command.flags.includes("blocking") && !fullName.startsWith("wait");
  return Array.from({ length: args.count }).some((_, i) => args.is(i, "BLOCK"));
}
