// Checks a call of `command()` against the command table. The package loads this file at the first call.
import { commandTable } from "../../commands/families.ts";
import { NO_SUCH_SERIES } from "../../commands/series/words.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { MAX_TIME } from "../../engine/series/model.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import type { CommandReply } from "../api.ts";
import { encodeCall } from "../command.ts";
import { refuseConnectionState } from "../requests/request.ts";

type Run = (call: readonly unknown[]) => Promise<CommandReply>;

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
 * were added meanwhile, so the stream's last ID replaces it. The same applies to `$` and `+` in TS.READ.
 */
export function makeRepeatable(call: readonly unknown[], run: Run): Promise<Uint8Array> {
  const request = encodeCall(call);
  const args = decodeRequest(request);
  if (args.is(0, "TS.READ") && (args.equals(2, "$") || args.equals(2, "+")))
    return absoluteTimeOf(call[1], args.latin1(2), run).then((time) => encodeCall(call.with(2, time)));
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

/** Returns the time that the cursor `$` or `+` of TS.READ means now, or the cursor if no such time exists. */
async function absoluteTimeOf(key: unknown, cursor: string, run: Run): Promise<bigint | string> {
  try {
    const [lastTime] = (await run(["TS.GET", key])) as (number | bigint)[];
    if (lastTime === undefined) return 0n;
    const time = BigInt(lastTime) + (cursor === "$" ? 1n : 0n);
    return time > MAX_TIME ? cursor : time;
  } catch (error) {
    return (error as Error).message === NO_SUCH_SERIES.message ? 0n : cursor; // TS.READ reports any other cause
  }
}

/** WAIT and WAITAOF need the shared connection, because they refer to its earlier writes. */
function needsOwnConnection({ command, fullName }: Row, args: Args): boolean {
  if (fullName === "waitbucket") return true;
  if (!fullName.startsWith("xread") && fullName !== "ts.read")
    return command.flags.includes("blocking") && !fullName.startsWith("wait");
  return Array.from({ length: args.count }).some((_, i) => args.is(i, "BLOCK"));
}
