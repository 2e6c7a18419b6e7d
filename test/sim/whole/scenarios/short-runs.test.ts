// A node that never runs long enough for a background rewrite must keep its AOF in proportion to its data.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { killAndRestart, scenario, shutDown, start, startCluster, startStandalone } from "../steps.ts";

/** The delay keeps a background rewrite from finishing. */
const DIRECTIVES = {
  appendonly: "yes",
  appendfsync: "always",
  "auto-aof-rewrite-min-size": "4kb",
  "rdb-key-save-delay": "100000000",
};

const sizesOf = ({ disk }: Simulation, { volume }: Server): number[] =>
  disk
    .readdirSync(`${volume.root}/appendonlydir`)
    .filter((name) => !name.endsWith(".journal"))
    .map((name) => disk.statSync(`${volume.root}/appendonlydir/${name}`).size);

const append = (server: Server): Promise<unknown> => server.must("SET", "foo", "x".repeat(1000));

for (const ending of ["shutdown", "kill"])
  scenario(`runs that end with a ${ending} do not let the AOF grow`, async (sim) => {
    const server = await startStandalone(sim, 1, DIRECTIVES);
    for (let run = 1; run <= 30; run++) {
      await append(server);
      expect(await server.must("INCR", "runs")).toBe(run);
      await sim.sleep(run % 2 === 0 ? 0 : 150);
      if (ending === "kill") server.kill();
      else await shutDown(sim, server);
      const sizes = sizesOf(sim, server);
      expect(sizes.length).toBeLessThanOrEqual(5);
      expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(7000);
      await start(sim, server);
    }
  });

scenario("a kill at any fsync of the rewrite at startup loses nothing, and adds no file", async (sim) => {
  const server = await startStandalone(sim, 1, { ...DIRECTIVES, "auto-aof-rewrite-percentage": 0 });
  for (let i = 0; i < 10; i++) await append(server);
  await server.must("INCR", "count");
  server.kill();
  server.directives = { ...server.directives, "auto-aof-rewrite-percentage": 100 };
  for (let killAt = 1; !server.isRunning; killAt++) {
    let syncs = 0;
    sim.disk.beforeSync = () => void (++syncs === killAt && server.kill());
    server.start();
    await sim.sleep(1000);
    expect(sizesOf(sim, server).length).toBeLessThanOrEqual(6);
  }
  sim.disk.beforeSync = () => {};
  expect([await server.must("GET", "count"), sizesOf(sim, server).length]).toEqual(["1", 3]);
  expect(Math.max(...sizesOf(sim, server))).toBeLessThan(2000);
});

scenario("a cluster node blocks for the rewrite only after two unfinished ones", async (sim) => {
  const cluster = await startCluster(sim, { masters: 3, replicas: 0, directives: DIRECTIVES });
  const server = cluster.servers[2]!;
  for (let i = 0; i < 10; i++) await append(server);
  await sim.sleep(200);
  const counts = [sizesOf(sim, server).length];
  for (let run = 0; run < 2; run++) {
    await killAndRestart(sim, server);
    counts.push(sizesOf(sim, server).length);
  }
  expect(counts).toEqual([5, 6, 3]); // with the manifest, the base and a temporary file
  expect(await cluster.retry(server, "STRLEN", "foo")).toBe(1000);
});
