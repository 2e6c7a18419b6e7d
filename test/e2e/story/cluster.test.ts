// Station 4: how a cluster of three masters and three replicas routes requests, and when it fails.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { clusterInfo, nodesOf, shortenNodeTimeout, startNodes } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import type { Server } from "../../support/servers.ts";
import { KEY_SLOT, runSlotmesh, untilHealthy } from "./steps.ts";

const scope = fileScope();

interface Pair {
  readonly master: Server;
  readonly replica: Server;
}

/** Returns the shards in the order of their slots. The last shard owns the slot of `key`. */
async function createCluster(): Promise<Pair[]> {
  const servers = await startNodes(scope, { ours: 6 }, { "cluster-node-timeout": 30_000 });
  await runSlotmesh("create", ...servers.map(({ address }) => address), "--replicas", 1);
  const nodes = await untilHealthy(servers.map(({ port }) => port));
  const serverOf = (port: number | undefined): Server => servers.find((server) => server.port === port)!;
  return nodes
    .filter(({ slots }) => slots.length > 0)
    .toSorted((a, b) => Number.parseInt(a.slots[0]!) - Number.parseInt(b.slots[0]!))
    .map(({ id, port }) => ({
      master: serverOf(port),
      replica: serverOf(nodes.find(({ master }) => master === id)?.port),
    }));
}

async function kill(shards: readonly Pair[], ...victims: readonly Server[]): Promise<void> {
  await Promise.all(victims.map((victim) => victim.stop("SIGKILL")));
  await shortenNodeTimeout(shards.flatMap(({ master, replica }) => [master, replica]));
}

async function flagsOf(server: Server, observer: Server): Promise<readonly string[]> {
  return (await nodesOf(observer.port)).find(({ port }) => port === server.port)!.flags;
}

async function expectDown(server: Server): Promise<void> {
  const client = await server.connect();
  await eventually(async () => (await clusterInfo(server.port))["cluster_state"] === "fail");
  expect(await client.ask("GET", "key")).toStartWith("-CLUSTERDOWN");
}

test("any node routes a key; a replica replaces its master; the cluster fails when a slot has no owner", async () => {
  const shards = await createCluster();
  const [observer, { master, replica }] = [shards[0]!.master, shards[2]!];
  for (const server of [observer, shards[1]!.replica, replica])
    expect(await (await server.connect()).ask("SET", "key", "value")).toBe(
      `-MOVED ${KEY_SLOT} ${master.address}`,
    );
  const [masterClient, replicaClient] = [await master.connect(), await replica.connect()];
  await masterClient.ok("SET", "key", "value");
  await untilCaughtUp(masterClient, replicaClient);

  await kill(shards, master);
  await eventually(async () => (await flagsOf(master, observer)).includes("fail"));
  await eventually(async () => (await replicaClient.ask("SET", "key", "value", "GET")) === "value", 90_000);
  await eventually(async () => (await flagsOf(replica, observer)).includes("master"));

  await kill(shards, replica);
  await eventually(async () => (await flagsOf(replica, observer)).includes("fail"));
  await expectDown(observer);
});

test("the cluster fails when most masters have failed, although they have replicas", async () => {
  const shards = await createCluster();
  const [lost, observer] = [shards.slice(0, 2), shards[2]!.master];
  await kill(shards, ...lost.map(({ master }) => master));
  // One master of three is no majority, so the failures stay unconfirmed and no replica is elected.
  for (const { master } of lost)
    await eventually(async () => (await flagsOf(master, observer)).includes("fail?"));
  await expectDown(observer);
  for (const { replica } of lost) expect(await flagsOf(replica, replica)).toContain("slave");
});
