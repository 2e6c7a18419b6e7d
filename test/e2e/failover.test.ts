// Tests manual failover, automatic failover, failover on shutdown, and adding and removing a node. No key may
// be lost, and all nodes must agree on the final configuration.
import { describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import {
  createWithCli,
  info,
  nodesOf,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
  type NodeLine,
} from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { redisCli, type Server, startSlotmesh } from "../support/servers.ts";

const scope = fileScope();
const LIMIT_MS = 30_000;
const KEYS = Array.from({ length: 40 }, (_, i) => `key:${i}`);

const isReplica = (node: NodeLine | undefined): boolean => node?.flags.includes("slave") === true;

async function lineOf(port: number, id: string): Promise<NodeLine | undefined> {
  return (await nodesOf(port)).find((seen) => seen.id === id);
}

async function expectKeys(port: number): Promise<void> {
  const commands = KEYS.map((key) => `get ${key}\n`).join("");
  const seen = await redisCli(["-c", "-p", port], { stdin: commands });
  const values = seen.split("\n").filter((line) => line.startsWith("value of "));
  expect(values).toEqual(KEYS.map((key) => `value of ${key}`));
}

async function start(kinds: {
  ours: number;
  redis?: number;
}): Promise<{ servers: Server[]; nodes: NodeLine[] }> {
  const servers = await startNodes(scope, kinds);
  const ports = servers.map(({ port }) => port);
  await createWithCli(servers, 1);
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilReplicating(nodes.filter(isReplica).map(({ port }) => port));
  await redisCli(["-c", "-p", ports[0]!], {
    stdin: KEYS.map((key) => `set ${key} "value of ${key}"\n`).join(""),
  });
  return { servers, nodes };
}

describe.each([{ ours: 6 }, { ours: 3, redis: 3 }])("a cluster of %p", (kinds) => {
  test("fails over every master manually, then replaces a killed master", async () => {
    const { servers, nodes } = await start(kinds);
    const ports = servers.map(({ port }) => port);
    const replicas = nodes.filter(isReplica);
    for (const replica of replicas) {
      expect(await redisCli(["-p", replica.port, "cluster", "failover"])).toBe("OK\n");
      const master = nodes.find(({ id }) => id === replica.master)!;
      await eventually(async () => isReplica(await lineOf(master.port, master.id)), LIMIT_MS);
    }
    await untilAgreed(ports);
    await untilOk(ports);
    const former = nodes.filter((seen) => !isReplica(seen));
    await untilReplicating(former.map(({ port }) => port));
    await expectKeys(ports[0]!);

    const [victim] = replicas;
    const candidate = former.find(({ id }) => id === victim!.master)!;
    await servers.find(({ port }) => port === victim!.port)!.stop("SIGKILL");
    const left = ports.filter((port) => port !== victim!.port);
    // Lower the timeout only now: on a busy machine, a short timeout would fail over healthy masters.
    for (const port of left) await redisCli(["-p", port, "config", "set", "cluster-node-timeout", 1500]);
    await eventually(async () => (await lineOf(left[0]!, candidate.id))?.flags.includes("master"), LIMIT_MS);
    await untilOk(left);
    await expectKeys(left[0]!);
  });
});

test("a dead master is failed over when an empty node reuses its address, and its replica keeps its keys", async () => {
  const { servers, nodes } = await start({ ours: 6 });
  const candidate = nodes.find(isReplica)!;
  const { port } = nodes.find(({ id }) => id === candidate.master)!;
  const dead = servers.find((server) => server.port === port)!;
  const left = servers.filter((server) => server !== dead);
  await dead.stop("SIGKILL");
  await startSlotmesh(scope, { "cluster-enabled": "yes", "repl-diskless-sync-delay": 0 }, { port });
  await left
    .find((server) => server.port === candidate.port)!
    .child.waitForOutput(/the replica of another node/);
  for (const server of left) {
    await eventually(
      async () => (await lineOf(server.port, candidate.master))?.flags.includes("noaddr"),
      LIMIT_MS,
    );
    await (await server.connect()).ok("CONFIG", "SET", "cluster-node-timeout", 1500);
  }
  await eventually(async () => !isReplica(await lineOf(candidate.port, candidate.id)), LIMIT_MS);
  await untilOk(left.map((server) => server.port));
  await expectKeys(candidate.port);
});

test("with cluster-fast-fail, a master that refuses connections is failed over before the node timeout", async () => {
  const { servers, nodes } = await start({ ours: 6 });
  const settings = ["cluster-fast-fail", "yes", "cluster-node-timeout", 10 * LIMIT_MS];
  for (const server of servers) await (await server.connect()).ok("CONFIG", "SET", ...settings);
  const candidate = nodes.find(isReplica)!;
  const master = nodes.find(({ id }) => id === candidate.master)!;
  await servers.find(({ port }) => port === master.port)!.stop("SIGKILL");
  await eventually(async () => !isReplica(await lineOf(candidate.port, candidate.id)), LIMIT_MS);
});

test.each([{ ours: 6 }, { ours: 3, redis: 3 }])(
  "with auto-failover-on-shutdown, a replica is promoted before its master exits: %p",
  async (kinds) => {
    const { servers, nodes } = await start(kinds);
    const candidate = nodes.find(isReplica)!;
    const master = servers.find(
      ({ port }) => port === nodes.find(({ id }) => id === candidate.master)!.port,
    )!;
    const client = await master.connect();
    await client.ok("CONFIG", "SET", "auto-failover-on-shutdown", "yes");
    void client.ask("SHUTDOWN").catch(() => {});
    await master.child.exited;
    // Check immediately. This rules out an automatic failover, which would first have to wait for the node
    // timeout.
    expect(isReplica(await lineOf(candidate.port, candidate.id))).toBe(false);
    await expectKeys(candidate.port);
  },
);

test.each<[string, (replica: Server) => Promise<unknown>]>([
  ["is dead", (replica) => replica.stop("SIGKILL")],
  ["refuses", (replica) => redisCli(["-p", replica.port, "config", "set", "requirepass", "unknown"])],
  ["is paused", async (replica) => replica.child.kill("SIGSTOP")],
])("failover on shutdown promotes the second replica when the first %s", async (_, disable) => {
  const flags = {
    "auto-failover-on-shutdown": "yes",
    "cluster-node-timeout": 60_000,
    "shutdown-timeout": 30,
  };
  const servers = await startNodes(scope, { ours: 3 }, flags);
  const [master, ...replicas] = servers as [Server, Server, Server];
  const client = await master.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  for (const { port } of replicas) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
  await untilAgreed(servers.map(({ port }) => port));
  const masterId = await client.text("CLUSTER", "MYID");
  for (const { port } of replicas) await redisCli(["-p", port, "cluster", "replicate", masterId]);
  await untilReplicating(replicas.map(({ port }) => port));
  // On shutdown, the master tries replicas with equal offsets in the order of their node IDs. Wait until the
  // master knows that both replicas have caught up.
  await client.ok("SET", "key", "value");
  await client.ok("CONFIG", "SET", "repl-ping-replica-period", 3600);
  await eventually(async () => {
    const offsets = (await redisCli(["-p", master.port, "cluster", "shards"])).match(/offset\n\d+/g);
    return offsets?.length === 3 && new Set(offsets).size === 1;
  }, LIMIT_MS);
  const [first, second] = (await nodesOf(master.port))
    .filter(isReplica)
    .toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const disabled = replicas.find(({ port }) => port === first!.port)!;
  await disable(disabled);
  void client.ask("SHUTDOWN").catch(() => {});
  await master.child.exited;
  await disabled.stop("SIGKILL");
  expect(isReplica(await lineOf(second!.port, second!.id))).toBe(false);
});

test("a master that is paused and failed over acknowledges no pending write when it resumes", async () => {
  const { servers, nodes } = await start({ ours: 6 });
  const candidate = nodes.find(isReplica)!;
  const master = nodes.find(({ id }) => id === candidate.master)!;
  const pausedMaster = servers.find(({ port }) => port === master.port)!;
  const [busy, ...others] = await Promise.all(Array.from({ length: 9 }, () => pausedMaster.connect()));
  // Queue all requests while the master is paused, so that the master reads them in one event-loop iteration.
  // The first client's SAVE shows that this iteration has begun. Its DEBUG SLEEP then keeps the master busy
  // until the test pauses the master again.
  pausedMaster.child.kill("SIGSTOP");
  void busy!.pipeline([["SAVE"], ["DEBUG", "SLEEP", 3]]).catch(() => {});
  const waiting = others.map((client) => client.pipeline(KEYS.map((key) => ["SET", key, "too late"])));
  pausedMaster.child.kill("SIGCONT");
  await eventually(() => existsSync(join(pausedMaster.dir, "dump.rdb")), LIMIT_MS);
  pausedMaster.child.kill("SIGSTOP");
  await eventually(async () => !isReplica(await lineOf(candidate.port, candidate.id)), LIMIT_MS);
  pausedMaster.child.kill("SIGCONT");
  const replies = (await Promise.all(waiting)).flat().map(({ raw }) => raw.toString());
  expect(replies.filter((reply) => !reply.startsWith("-"))).toEqual([]);
  await untilOk(servers.map(({ port }) => port));
  await expectKeys(candidate.port);
});

test("a replica is not promoted if its new master stalls before the first full sync", async () => {
  const { servers, nodes } = await start({ ours: 6 });
  const serverOf = (node: NodeLine): Server => servers.find(({ port }) => port === node.port)!;
  const [moved, lost] = nodes.filter(isReplica);
  const master = nodes.find(({ id }) => id === lost!.master)!;
  await serverOf(lost!).stop("SIGKILL");
  serverOf(master).child.kill("SIGSTOP");
  expect(await redisCli(["-p", moved!.port, "cluster", "replicate", master.id])).toBe("OK\n");
  await serverOf(moved!).child.waitForOutput(
    /unable to failover: Disconnected from master for longer than allowed/,
  );
  serverOf(master).child.kill("SIGCONT");
  // After its full sync, the replica may still be promoted, because the other nodes may not know yet that the
  // master is back. Therefore accept either of the two nodes as the replica.
  const isLinkUp = async ({ port }: NodeLine): Promise<boolean> =>
    (await info(port, "replication"))["master_link_status"] === "up";
  await eventually(async () => (await isLinkUp(moved!)) || (await isLinkUp(master)), 20_000);
  await untilOk(servers.map(({ port }) => port).filter((port) => port !== lost!.port));
  await expectKeys(master.port);
});

test("redis-cli adds a node and removes it again", async () => {
  const { servers } = await start({ ours: 6 });
  const [fresh] = await startNodes(scope, { ours: 1 });
  const [first] = servers;
  const added = await redisCli(["--cluster", "add-node", fresh!.address, first!.address]);
  expect(added).toContain("[OK] New node added correctly.");
  const ports = [...servers, fresh!].map(({ port }) => port);
  await untilAgreed(ports);
  const id = (await redisCli(["-p", fresh!.port, "cluster", "myid"])).trim();
  const taken = await redisCli(["--cluster", "del-node", first!.address, id]);
  expect(taken).toContain("CLUSTER RESET SOFT");
  await untilAgreed(servers.map(({ port }) => port));
  expect((await nodesOf(fresh!.port)).length).toBe(1);
  expect(await redisCli(["--cluster", "check", first!.address])).toContain("[OK] All 16384 slots covered.");
});
