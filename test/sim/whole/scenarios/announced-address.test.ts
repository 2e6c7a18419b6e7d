// The `cluster-announce-*` directives. Peers and clients see the announced address, and see the real address
// again once the directive is cleared, at runtime or by a restart.
import { expect } from "bun:test";
import { rootOf } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { addServer, scenario, shutDown, start, startCluster } from "../steps.ts";

const BUS_PORT = PORT + 10_000;

/** Returns the address of the owner of all slots in CLUSTER NODES, CLUSTER SLOTS and CLUSTER SHARDS. */
async function reportedAddresses(observer: Server, { id }: Server): Promise<string[]> {
  const line = new RegExp(`^${id} (\\S+)`, "m").exec(String(await observer.must("CLUSTER", "NODES")));
  const slots = /^\[\[0,16383,\["([^"]*)",(\d+)/.exec(
    JSON.stringify(await observer.must("CLUSTER", "SLOTS")),
  );
  const shards = new RegExp(`"${id}","port",(\\d+),"ip","([^"]*)"`).exec(
    JSON.stringify(await observer.must("CLUSTER", "SHARDS")),
  );
  return [`${line?.[1]}`, `${slots?.[1]}:${slots?.[2]}`, `${shards?.[2]}:${shards?.[1]}`];
}

scenario("clearing the announced address restores the real one", async (sim) => {
  const cluster = await startCluster(sim, { masters: 1, directives: { "cluster-node-timeout": 15_000 } });
  const server = cluster.servers[0]!;
  await addServer(cluster);
  async function untilBothReport(address: string, hostname = ""): Promise<void> {
    const wanted = [`${address}@${BUS_PORT}${hostname}`, address, address];
    for (const observer of cluster.servers)
      await sim.until(`${observer.name} reports ${address}`, async () =>
        Bun.deepEquals(await reportedAddresses(observer, server), wanted),
      );
  }
  const savedConfig = (): string => sim.disk.readFileSync(`${rootOf(server.host)}/nodes.conf`, "utf8");
  await untilBothReport(`${server.host}:${PORT}`);
  // The bus port stays. The peer would try to connect to another port and lose its link to this node.
  await server.must("CONFIG", "SET", "cluster-announce-ip", "127.0.1.9", "cluster-announce-port", 7);
  await server.must("CONFIG", "SET", "cluster-announce-hostname", "nine.example");
  await untilBothReport("127.0.1.9:7", ",nine.example");
  await sim.until("nodes.conf contains the announced address", () => savedConfig().includes("127.0.1.9:7@"));
  await server.must("CONFIG", "SET", "cluster-announce-ip", "", "cluster-announce-port", 0);
  await server.must("CONFIG", "SET", "cluster-announce-hostname", "");
  await untilBothReport(`${server.host}:${PORT}`);
  await sim.until(
    "nodes.conf has lost the announced address",
    () => !/127\.0\.1\.9|nine/.test(savedConfig()),
  );
});

scenario("a restart without cluster-announce-ip drops the announced address", async (sim) => {
  const cluster = await startCluster(sim, { masters: 1 });
  const server = cluster.servers[0]!;
  const { directives } = server;
  async function addressAfterRestart(extra = {}): Promise<string | undefined> {
    await shutDown(sim, server);
    server.directives = { ...directives, ...extra };
    return (await reportedAddresses(await start(sim, server), server))[1];
  }
  expect(await addressAfterRestart({ "cluster-announce-ip": "203.0.113.9" })).toBe(`203.0.113.9:${PORT}`);
  expect(await addressAfterRestart()).toBe(`:${PORT}`); // the IP is unknown until a peer connects
  await addServer(cluster);
  const address = `${server.host}:${PORT}`;
  expect(await reportedAddresses(server, server)).toEqual([`${address}@${BUS_PORT}`, address, address]);
});
