// Selects the commands that Redis judges.
import { commandTable } from "../../../src/commands/families.ts";
import type { Row } from "../../../src/commands/table.ts";
import type { Server } from "../../support/servers.ts";

/**
 * Returns the rows of the commands that `redis` also has, except TRIMSLOTS, which slotmesh refuses. The vector set
 * commands have tests of their own.
 */
export async function judgedRows(redis: Server): Promise<Row[]> {
  const client = await redis.connect();
  const names = new Set((await client.must("COMMAND", "LIST")) as string[]);
  client.close();
  return commandTable.rows.filter(
    ({ fullName, command }) =>
      names.has(fullName) && fullName !== "trimslots" && !command.flags.includes("module"),
  );
}

/** Returns the names of the judged write commands, without subcommands. */
export async function judgedWrites(redis: Server): Promise<string[]> {
  return (await judgedRows(redis))
    .filter(({ command, container }) => command.flags.includes("write") && container === undefined)
    .map(({ fullName }) => fullName);
}
