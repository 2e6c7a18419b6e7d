// Checks a call of `command()` against the command table. The package loads this file at the first call.
import { commandTable } from "../../commands/families.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import type { CommandReply } from "../api.ts";
import { encodeCall } from "../command.ts";
import { refuseConnectionState } from "../requests/request.ts";

/** Throws an Error if an argument is invalid, or if the command concerns the state of a connection. */
export function prepareCall(call: readonly unknown[]): {
  readonly request: Uint8Array;
  readonly isBlocking: boolean;
  /** True for a command such as SCRIPT KILL, which uses no database and must run while a server refuses SELECT. */
  readonly runsWhileBusy: boolean;
} {
  const request = encodeCall(call);
  const args = decodeRequest(request);
  const row = commandTable.rows[commandTable.resolveArgs(args)];
  refuseConnectionState(row);
  const runsWhileBusy = row?.command.flags.includes("allow_busy") === true;
  return { request, isBlocking: row !== undefined && needsOwnConnection(row, args), runsWhileBusy };
}

/**
 * Returns a blocking request that the next server can run too. In XREAD, the ID `$` would then skip the entries that
 * were added meanwhile, so the stream's last ID replaces it.
 */
export function makeRepeatable(
  call: readonly unknown[],
  run: (call: readonly unknown[]) => Promise<CommandReply>,
): Promise<Uint8Array> {
  const request = encodeCall(call);
  const args = decodeRequest(request);
  const keysAt = args.is(0, "XREAD") ? call.findIndex((_, i) => args.is(i, "STREAMS")) + 1 : 0;
  const keyCount = (call.length - keysAt) / 2;
  if (keysAt === 0 || !Number.isInteger(keyCount)) return Promise.resolve(request);
  const lastIdOf = (key: unknown): Promise<unknown> =>
    run(["XINFO", "STREAM", key]).then(
      (reply) => (reply as CommandReply[])[(reply as CommandReply[]).indexOf("last-generated-id") + 1],
      (error: Error) => (error.message === "ERR no such key" ? "0-0" : "$"), // XREAD reports any other cause
    );
  const isLatest = call.map((_, i) => i >= keysAt + keyCount && args.latin1(i) === "$");
  return Promise.all(call.map((word, i) => (isLatest[i] ? lastIdOf(call[i - keyCount]) : word))).then(
    encodeCall,
  );
}

/** WAIT and WAITAOF need the shared connection, because they refer to its earlier writes. */
function needsOwnConnection({ command, fullName }: Row, args: Args): boolean {
  if (fullName === "waitbucket") return true;
  if (!fullName.startsWith("xread") && fullName !== "ts.read")
    return command.flags.includes("blocking") && !fullName.startsWith("wait");
  return Array.from({ length: args.count }).some((_, i) => args.is(i, "BLOCK"));
}
