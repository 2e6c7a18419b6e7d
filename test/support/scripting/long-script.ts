// Runs a Lua script that stays busy until the test releases it.
import type { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import type { Server } from "../servers.ts";

/** Lua code that loops for as long as a client named `gate` is connected. */
export const GATE = "while redis.call('client', 'list'):find('name=gate') do for i = 1, 100000 do end end";

/** Returns Lua code that loops for at least `ms`, long enough for the node's background tasks to run. */
export const spin = (ms: number): string => `do
  local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end
  local untilMs = now() + ${ms}
  while now() < untilMs do for i = 1, 100000 do end end
end`;

export interface LongScript {
  /**
   * Disconnects the `gate` client, which ends the loop. Resolves to the script's reply, or to the connection
   * error.
   */
  finish(): Promise<unknown>;
}

interface Options {
  readonly keys?: readonly string[];
  /** Requests to send before the script, in the same pipeline. */
  readonly before?: readonly (readonly (string | number)[])[];
}

export async function isBusy(client: Client): Promise<boolean> {
  return String(await client.ask("PING")).startsWith("-BUSY");
}

/**
 * Starts a script that contains `GATE`. Resolves once the node has suspended the script and replies BUSY to
 * other clients.
 */
export async function startLongScript(
  server: Server,
  script: string,
  { keys = [], before = [] }: Options = {},
): Promise<LongScript> {
  const [sender, observer, gate] = [await server.connect(), await server.connect(), await server.connect()];
  await observer.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", 1);
  await observer.ok("CONFIG", "SET", "busy-reply-threshold", 20);
  await gate.ok("CLIENT", "SETNAME", "gate");
  const reply = sender.pipeline([...before, ["EVAL", script, keys.length, ...keys]]).then(
    (replies) => replies.at(-1)!.raw.toString().trimEnd(),
    (error: unknown) => String(error),
  );
  await eventually(() => isBusy(observer), "the script is suspended");
  return {
    finish: () => {
      gate.close();
      return reply;
    },
  };
}
