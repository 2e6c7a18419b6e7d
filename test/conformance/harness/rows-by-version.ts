// Splits the command table into the commands that the reference server, redis-server 7.0.15, also has, and
// the newer commands. peers/command.test.ts compares the newer commands with the peers.
import { commandTable } from "../../../src/commands/families.ts";
import type { Argument } from "../../support/resp.ts";

export const redis70Rows = commandTable.rows.filter(({ command }) => !isNewerThanRedis70(command.since));
export const newerRows = commandTable.rows.filter(({ command }) => isNewerThanRedis70(command.since));

/**
 * Commands with a fixed arity in Redis 7.0 that have gained an option. Their handlers reject extra arguments,
 * so a transaction fails at EXEC and not when the command is queued.
 */
export const WIDENED_COMMANDS: ReadonlySet<string> = new Set(["zrank", "zrevrank", "cluster|replicate"]);

/** Returns true if the request has more arguments than Redis 7.0 allows for one of WIDENED_COMMANDS. */
export function exceedsRedis70Arity(request: readonly Argument[]): boolean {
  const names = [1, 2].map((count) => request.slice(0, count).join("|").toLowerCase());
  const name = names.find((each) => WIDENED_COMMANDS.has(each));
  return name !== undefined && request.length > -commandTable.named(name)!.command.arity;
}

/** The names of the write commands of Redis 7.0, without subcommands. */
export const redis70Writes = commandTable.commands
  .filter(({ command }) => command.flags.includes("write") && !isNewerThanRedis70(command.since))
  .map(({ fullName }) => fullName);

export function isNewerThanRedis70(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 7 || (major === 7 && minor > 0);
}
