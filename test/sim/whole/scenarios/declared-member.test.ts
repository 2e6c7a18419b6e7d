// An explicit `cluster-enabled yes` turns solo mode off, except for keys that the node has stored as a solo node.
import { expect } from "bun:test";
import { Server } from "../server.ts";
import { killAndRestart, scenario, start } from "../steps.ts";

const AOF = { appendonly: "yes", appendfsync: "always" };
const MEMBER = { ...AOF, "cluster-enabled": "yes" };

scenario("a node with an explicit cluster-enabled yes accepts no key, also after a restart", async (sim) => {
  const server = await start(sim, new Server(sim, 1, MEMBER));
  await sim.sleep(5000);
  expect(await server.call("SET", "k", "v")).toStartWith("-CLUSTERDOWN");
  await killAndRestart(sim, server);
  expect(await server.call("SET", "k", "v")).toStartWith("-CLUSTERDOWN");
  expect(await server.call("SELECT", 1)).toStartWith("-ERR");
});

scenario("an explicit cluster-solo yes wins", async (sim) => {
  const server = await start(sim, new Server(sim, 1, { "cluster-solo": "yes", ...MEMBER }));
  expect(await server.call("SET", "k", "v")).toBe("OK");
});

scenario(
  "a node that has stored keys as a solo node serves them until it restarts without keys",
  async (sim) => {
    const server = await start(sim, new Server(sim, 1, AOF));
    await server.must("MSET", "a", "1", "b", "2");
    await server.must("MOVE", "b", 3);
    server.directives = { ...server.directives, ...MEMBER };
    await killAndRestart(sim, server);
    const client = server.connect();
    expect(await client.call("MGET", "a", "b")).toEqual(["1", null]);
    await client.must("SELECT", 3);
    expect(await client.call("GET", "b")).toBe("2");

    await client.must("FLUSHALL");
    for (let restarts = 0; restarts < 2; restarts++) {
      await killAndRestart(sim, server);
      expect(await server.call("SET", "k", "v")).toStartWith("-CLUSTERDOWN");
    }
  },
);
