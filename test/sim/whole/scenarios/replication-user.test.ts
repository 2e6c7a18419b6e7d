// Everything except slot migration must work when the nodes' user may run only the replication handshake.
import { expect } from "bun:test";
import { signalRequest } from "../../../../src/server/lifecycle/shutdown.ts";
import type { Server } from "../server.ts";
import { attachReplica, connect, scenario, startStandalone, untilCaughtUp, untilInfo } from "../steps.ts";
import { bedScenario, DURABLE, type Layout } from "./support/testbed.ts";

const WAIT_MS = 20_000;
const USER = { user: "node on >secret +ping +psync +replconf", masteruser: "node", masterauth: "secret" };
const LAYOUT: Layout = {
  replicas: [2, 0, 0],
  directives: { ...USER, "cluster-write-acks": 1, "shutdown-on-sigterm": "failover" },
};

const STOPS: Readonly<Record<string, (master: Server) => void>> = {
  "SHUTDOWN FAILOVER": (master) => void master.call("SHUTDOWN", "FAILOVER"),
  SIGTERM: ({ node, process }) =>
    process!.post(() => node!.shutdown.request(signalRequest(node!.config, "SIGTERM"), () => {})),
};

for (const [name, stop] of Object.entries(STOPS))
  bedScenario(`${name} promotes a replica before the master exits`, LAYOUT, async (bed) => {
    await bed.fill("m0", 0, 5);
    stop(bed.server("m0"));
    await bed.until(() => !bed.server("m0").isRunning, 1000);
    const promoted = ["r0a", "r0b"].filter((replica) => bed.isMaster(replica));
    expect(promoted.map((replica) => bed.keyCount(replica, 0))).toEqual([5]);
  });

bedScenario(
  "manual failover and the recovery of acknowledged writes need no further permission",
  { ...LAYOUT, directives: { ...LAYOUT.directives, ...DURABLE } },
  async (bed) => {
    const asNode = await connect(bed.server("r0a"));
    expect(await asNode.call("AUTH", "node", "secret")).toBe("OK");
    expect(await asNode.call("CLUSTER", "FAILOVER")).toStartWith("-NOPERM");
    expect(await asNode.call("PSYNC", "?", -1, "FAILOVER")).toStartWith("-ERR");
    await bed.fill("m0", 0, 5);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.ownerOf(0) === "r0a", WAIT_MS);
    await bed.cluster.untilHealthy();
    bed.kill("r0a");
    bed.restart("r0a");
    await bed.cluster.untilHealthy();
    expect(bed.keyCount(bed.ownerOf(0)!, 0)).toBe(5);
    for (const name of bed.names) expect(await bed.must(name, "ACL LOG")).toEqual([]);
  },
);

scenario("WAIT, WAITAOF and FAILOVER need no further permission", async (sim) => {
  const master = await startStandalone(sim, 1, { ...USER, ...DURABLE });
  const replica = await attachReplica(sim, await startStandalone(sim, 2, { ...USER, ...DURABLE }), master);
  await master.must("SET", "key", "value");
  await untilCaughtUp(sim, replica, master);
  expect([await master.must("WAIT", 1, 0), await master.must("WAITAOF", 1, 1, 0)]).toEqual([1, [1, 1]]);
  await master.must("FAILOVER");
  await untilInfo(sim, master, "replication", "master_link_status", "up");
  for (const server of [master, replica]) expect(await server.must("ACL", "LOG")).toEqual([]);
});
