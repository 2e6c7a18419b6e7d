// Splits the command table into the commands that the reference server, redis-server 7.0.15, also has, and
// the newer commands. peers/command.test.ts compares the newer commands with the peers.
import { commandTable } from "../../../src/commands/families.ts";

export const redis70Rows = commandTable.rows.filter(({ command }) => !isNewerThanRedis70(command.since));
export const newerRows = commandTable.rows.filter(({ command }) => isNewerThanRedis70(command.since));

/** The names of the write commands of Redis 7.0, without subcommands. */
export const redis70Writes = commandTable.commands
  .filter(({ command }) => command.flags.includes("write") && !isNewerThanRedis70(command.since))
  .map(({ fullName }) => fullName);

export function isNewerThanRedis70(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 7 || (major === 7 && minor > 0);
}
