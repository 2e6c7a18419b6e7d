// Waits for the AOF rewrite of a server process.
import type { Client } from "../client.ts";
import { eventually } from "../eventually.ts";

/** Returns when no rewrite is running or scheduled. */
export async function untilRewritten(client: Client): Promise<void> {
  const isDone = async (): Promise<boolean> =>
    /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await client.text("INFO", "persistence"));
  await eventually(isDone, "the AOF rewrite has finished");
}
