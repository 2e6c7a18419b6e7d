// Tests a cluster of both redis-server and slotmesh nodes. Both servers use the same cluster bus protocol, so
// all nodes must report the same topology.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import {
  clusterInfo,
  createWithCli,
  type NodeLine,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { redisCli, type Server } from "../../support/servers.ts";

const ROLES = [
  ["slotmesh masters, redis-server replicas", 0],
  ["redis-server masters, slotmesh replicas", 3],
] as const;

// Outside a soak, failover.test.ts covers slotmesh masters with redis-server replicas.
describe.each(variants(ROLES, 1))("%s", (_, rotate) => {
  const scope = fileScope();
  let servers: Server[];
  let ports: number[];
  let nodes: NodeLine[];
  let created: string;

  beforeAll(async () => {
    const started = await startNodes(scope, { ours: 3, redis: 3 });
    // redis-cli makes the first nodes in its argument list the masters.
    servers = [...started.slice(rotate), ...started.slice(0, rotate)];
    ports = servers.map(({ port }) => port);
    created = await createWithCli(servers, 1);
    nodes = await untilAgreed(ports, 60_000);
    await untilOk(ports);
  });

  test("redis-cli creates the cluster and reports success", () => {
    expect(created).toContain("[OK] All nodes agree about slots configuration.");
    expect(created).toContain("[OK] All 16384 slots covered.");
  });

  test("all nodes agree on three masters and three replicas", () => {
    expect(nodes.length).toBe(6);
    expect(nodes.filter(({ flags }) => flags.join() === "master").length).toBe(3);
    expect(nodes.filter(({ flags }) => flags.join() === "slave").length).toBe(3);
  });

  test("all nodes report the whole cluster in CLUSTER INFO and CLUSTER SLOTS", async () => {
    const views = await Promise.all(
      ports.map(async (port) => {
        const info = await clusterInfo(port);
        expect(info).toMatchObject({
          cluster_state: "ok",
          cluster_known_nodes: "6",
          cluster_size: "3",
          cluster_slots_ok: "16384",
        });
        const client = await Client.open(port);
        const slots = await client.ask("CLUSTER", "SLOTS");
        client.close();
        if (!Array.isArray(slots)) throw new Error("CLUSTER SLOTS did not return an array");
        return slots.map((range) => JSON.stringify((range as unknown[]).slice(0, 3))).toSorted();
      }),
    );
    for (const view of views) expect(view).toEqual(views[0] ?? []);
  });

  test("keys written with redis-cli -c reach every master and replica", async () => {
    await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
    const commands = Array.from({ length: 200 }, (_unused, i) => `set key:${i} value:${i}\n`).join("");
    const output = await redisCli(["-c", "-p", ports[0] ?? 0], { stdin: commands });
    expect(output.match(/^OK$/gm)?.length).toBe(200);
    for (const replica of nodes.filter(({ flags }) => flags.includes("slave"))) {
      const master = nodes.find(({ id }) => id === replica.master);
      const [masterClient, replicaClient] = [
        await Client.open(master?.port ?? 0),
        await Client.open(replica.port),
      ];
      const keyCount = await masterClient.ask("DBSIZE");
      expect(Number(keyCount)).toBeGreaterThan(20);
      await eventually(
        async () => (await replicaClient.ask("DBSIZE")) === keyCount,
        `the replica has ${String(keyCount)} keys`,
      );
      masterClient.close();
      replicaClient.close();
    }
  });

  test("no node is flagged as failing after further gossip", async () => {
    const count = repetitions(6, 20);
    const before = (await clusterInfo(ports[0] ?? 0))["cluster_stats_messages_received"];
    const hasMoreMessages = async (): Promise<boolean> =>
      Number((await clusterInfo(ports[0] ?? 0))["cluster_stats_messages_received"]) > Number(before) + count;
    await eventually(hasMoreMessages, `the node has received ${count} more bus messages`);
    for (const node of await untilAgreed(ports)) expect(["master", "slave"]).toContain(node.flags.join());
  });
});
