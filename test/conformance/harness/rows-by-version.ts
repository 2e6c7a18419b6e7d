// Splits the command table into the commands that the reference server, redis-server 7.0.15, also has, and
// the newer commands. command.test.ts checks the newer commands against fixed descriptions.
import { commandTable } from "../../../src/commands/families.ts";
import type { Row } from "../../../src/commands/table.ts";

export const redis70Rows = commandTable.rows.filter((row) => !isNewerThanRedis70(row));
export const newerRows = commandTable.rows.filter(isNewerThanRedis70);

function isNewerThanRedis70({ command }: Row): boolean {
  const [major = 0, minor = 0] = command.since.split(".").map(Number);
  return major > 7 || (major === 7 && minor > 0);
}
