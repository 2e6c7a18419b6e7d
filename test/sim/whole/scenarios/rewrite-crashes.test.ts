// A rewrite saves its manifests in the background while clients write. Whatever interrupts it, and at whichever step,
// the next start loads each acknowledged write exactly once.
import { expect } from "bun:test";
import type { Argument } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { isError } from "../connection.ts";
import { Server } from "../server.ts";
import { scenario, start } from "../steps.ts";

const FSYNC_MS = 4;
/** Longer than the eight fsyncs of a rewrite, and those of the writes among them. */
const REWRITE_MS = 12 * FSYNC_MS;

/** Interrupts a rewrite at each half of an fsync. `interrupt` must end the process. */
async function atEachStep(
  sim: Simulation,
  appendfsync: string,
  interrupt: (server: Server) => Promise<void> | void,
): Promise<void> {
  const server = await start(sim, new Server(sim, 1, { appendfsync, appendonly: "yes", save: "" }));
  server.mayFailOnDisk = true;
  for (let delayMs = 0; delayMs < REWRITE_MS; delayMs += FSYNC_MS / 2) {
    server.volume.fsyncMs = FSYNC_MS;
    const list = `list ${delayMs}`;
    let acknowledged = 0;
    const write = async (): Promise<void> => {
      const client = server.connect();
      while (!isError(await client.call("RPUSH", list, acknowledged))) {
        acknowledged++;
        await sim.sleep(sim.random.unit());
      }
    };
    void write();
    await sim.until("writes are acknowledged", () => acknowledged > 1, 1000, 1);
    void server.connect().call("BGREWRITEAOF");
    await sim.sleep(delayMs);
    await interrupt(server);
    await start(sim, server);
    const loaded = (await server.must("LRANGE", list, 0, -1)) as string[];
    expect(loaded).toEqual(loaded.map((_, i) => String(i)));
    expect(loaded.length).toBeGreaterThanOrEqual(acknowledged);
  }
}

scenario("a power cut at any step of a rewrite loses no acknowledged write", (sim) =>
  atEachStep(sim, "always", (server) => server.losePower()),
);

for (const appendfsync of ["always", "everysec", "no"]) {
  const end = (server: Server): void => (appendfsync === "always" ? server.losePower() : server.kill());

  scenario(`appendfsync ${appendfsync}: a kill at any step of a rewrite loses nothing`, (sim) =>
    atEachStep(sim, appendfsync, (server) => server.kill()),
  );

  scenario(`appendfsync ${appendfsync}: a shutdown at any step of a rewrite leaves durable files`, (sim) =>
    atEachStep(sim, appendfsync, (server) => {
      server.shutDownNow();
      server.losePower();
    }),
  );

  scenario(`appendfsync ${appendfsync}: a failed fsync at any step of a rewrite loses nothing`, (sim) =>
    atEachStep(sim, appendfsync, async (server) => {
      server.volume.failsFsync = true;
      await sim.sleep(FSYNC_MS / 2);
      server.volume.failsFsync = false;
      await sim.sleep(REWRITE_MS);
      void server.connect().call("BGREWRITEAOF");
      await sim.sleep(sim.random.below(REWRITE_MS));
      end(server);
    }),
  );
}

const SETTINGS: readonly (readonly Argument[][])[] = [
  [
    ["appendfsync", "everysec"],
    ["appendfsync", "always"],
  ],
  [
    ["aof-disable-auto-gc", "yes"],
    ["aof-disable-auto-gc", "no"],
  ],
];

for (const settings of SETTINGS)
  scenario(`a change of ${settings[0]![0]} at any step of a rewrite lets the rewrite succeed`, (sim) =>
    atEachStep(sim, "always", async (server) => {
      await server
        .connect()
        .mustAll(settings.map((setting) => Array.of<Argument>("CONFIG", "SET").concat(setting)));
      await sim.sleep(2 * REWRITE_MS);
      expect(await server.info("persistence")).toMatchObject({
        aof_rewrite_in_progress: "0",
        aof_last_bgrewrite_status: "ok",
      });
      server.losePower();
    }),
  );
