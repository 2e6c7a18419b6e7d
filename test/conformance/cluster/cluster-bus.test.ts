// Runs slotmesh's cluster bus and cluster state machine in one cluster with real redis-server nodes. All
// nodes must converge on the same view of the cluster. The slotmesh nodes are bus-only (`BusNode`): they have
// no keyspace and no replication.
import { expect, test } from "bun:test";
import { describeNodes } from "../../../src/cluster/nodes-conf.ts";
import { BusNode } from "../../support/bus/bus-node.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { longTest } from "../../support/repetitions.ts";
import { redisCli, startRedis, type Server } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();

async function cli(port: number, ...args: string[]): Promise<string> {
  return (await redisCli(["-p", port, ...args])).trimEnd();
}

/** The redis-server processes by port, for the tests that stop a process. */
const servers = new Map<number, Server>();

async function startRedisNode(): Promise<number> {
  const flags = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": DETECTION_MS,
    "cluster-replica-validity-factor": 0, // lets a replica fail over although it has never synced with its bus-only master
  };
  const server = await startRedis(scope, flags);
  servers.set(server.port, server);
  return server.port;
}

async function startBus(): Promise<BusNode> {
  const port = await freePort();
  const node = await BusNode.start({
    port,
    busPort: port + 10_000,
    nodeTimeoutMs: DETECTION_MS,
    validityFactor: 0,
    isAsync: true, // a replica that never syncs is in no in-sync list
    hostname: "ours.example",
  });
  scope.defer(() => node.stop());
  return node;
}

/** Normalizes CLUSTER NODES: removes the `myself` flag and the ping and pong times, and sorts the lines. */
function normalize(text: string): string {
  return text
    .trim()
    .split("\n")
    .map((line) => {
      const [id, address, flags, master, , , epoch, link, ...slots] = line.split(" ");
      return [id, address, flags?.replace("myself,", ""), master, epoch, link, ...slots].join(" ");
    })
    .toSorted()
    .join("\n");
}

async function views(redisPorts: readonly number[], ours: readonly BusNode[]): Promise<string[]> {
  const theirs = await Promise.all(redisPorts.map((port) => cli(port, "cluster", "nodes")));
  return [...theirs, ...ours.map((node) => describeNodes(node.machine.state))].map(normalize);
}

async function untilAgreed(
  redisPorts: readonly number[],
  ours: readonly BusNode[],
  nodes: number,
): Promise<string> {
  return eventually(async () => {
    const seen = await views(redisPorts, ours);
    const [first] = seen;
    if (new Set(seen).size === 1 && first?.split("\n").length === nodes) return first;
    throw new Error(`the nodes disagree:\n${[...new Set(seen)].join("\n---\n")}`);
  });
}

async function makeMixed(): Promise<{ redisPorts: number[]; ours: BusNode[] }> {
  const redisPorts = [await startRedisNode(), await startRedisNode(), await startRedisNode()];
  const ours = [await startBus(), await startBus(), await startBus()];
  const epochOf = (i: number): string => `${i + 1}`;
  for (const [i, port] of redisPorts.entries()) {
    await cli(port, "cluster", "addslotsrange", `${i * 2000}`, `${i * 2000 + 1999}`);
    await cli(port, "cluster", "set-config-epoch", epochOf(i));
  }
  for (const [i, node] of ours.slice(0, 2).entries()) {
    const start = 6000 + i * 5000;
    node.must({ type: "addSlots", ranges: [{ start, end: i === 1 ? 16_383 : start + 4999 }] });
    node.must({ type: "setConfigEpoch", epoch: i + 4 });
  }
  for (const port of redisPorts.slice(1)) await cli(port, "cluster", "meet", "127.0.0.1", `${redisPorts[0]}`);
  for (const node of ours)
    node.must({ type: "meet", ip: "127.0.0.1", port: redisPorts[0]!, busPort: redisPorts[0]! + 10_000 });
  await untilAgreed(redisPorts, ours, 6);
  return { redisPorts, ours };
}

test("three Redis nodes and three slotmesh nodes converge on one view, including role changes and slot migrations", async () => {
  const { redisPorts, ours } = await makeMixed();
  const [first, second, third] = ours;
  await eventually(async () => (await cli(redisPorts[0]!, "cluster", "info")).includes("cluster_state:ok"));
  await eventually(() => ours.every((node) => node.machine.state.ok));

  // A slotmesh node becomes the replica of a Redis master.
  const realId = await cli(redisPorts[0]!, "cluster", "myid");
  expect(third!.ask({ type: "replicate", node: realId })).toEqual({ status: "OK" });
  const text = await untilAgreed(redisPorts, ours, 6);
  expect(text).toContain(`slave ${realId}`);

  // Migrate a slot from a slotmesh node to a Redis node and back, using only SETSLOT.
  const target = await cli(redisPorts[1]!, "cluster", "myid");
  const source = first!.machine.state.myself.id;
  expect(await cli(redisPorts[1]!, "cluster", "setslot", "6000", "importing", source)).toBe("OK");
  expect(first!.ask({ type: "setSlot", slot: 6000, to: "migrating", node: target })).toEqual({
    status: "OK",
  });
  expect(await cli(redisPorts[1]!, "cluster", "setslot", "6000", "node", target)).toBe("OK");
  expect(first!.ask({ type: "setSlot", slot: 6000, to: "node", node: target })).toEqual({ status: "OK" });
  await untilAgreed(redisPorts, ours, 6);
  expect(second!.machine.state.slots.owner(6000)?.id).toBe(target);
  first!.must({ type: "setSlot", slot: 6000, to: "importing", node: target });
  await cli(redisPorts[1]!, "cluster", "setslot", "6000", "migrating", source);
  first!.must({ type: "setSlot", slot: 6000, to: "node", node: source });
  await cli(redisPorts[1]!, "cluster", "setslot", "6000", "node", source);
  await untilAgreed(redisPorts, ours, 6);
  expect(second!.machine.state.slots.owner(6000)?.id).toBe(source);
  for (const node of ours) expect(node.malformedCount).toBe(0);
});

longTest("all nodes mark a stopped slotmesh node as FAIL, and remove it after CLUSTER FORGET", async () => {
  const { redisPorts, ours } = await makeMixed();
  const [first, second, third] = ours;
  first!.stop();
  const dead = first!.machine.state.myself.id;
  const allViewsShow = async (flag: string): Promise<boolean> =>
    (await views(redisPorts, [second!, third!])).every((view) =>
      view.split("\n").some((line) => line.startsWith(dead) && line.includes(flag)),
    );
  await eventually(() => allViewsShow(" master,fail "));
  await eventually(async () => (await cli(redisPorts[0]!, "cluster", "info")).includes("cluster_state:fail"));
  for (const port of redisPorts) expect(await cli(port, "cluster", "forget", dead)).toBe("OK");
  for (const node of [second!, third!])
    expect(node.ask({ type: "forget", node: dead })).toEqual({ status: "OK" });
  await untilAgreed(redisPorts, [second!, third!], 5);
});

test("Redis and slotmesh masters vote for Redis and slotmesh replicas", async () => {
  const { redisPorts, ours } = await makeMixed();
  const [first, second, third] = ours;
  const idOf = (node: BusNode | undefined): string => node!.machine.state.myself.id;
  await eventually(() => ours.every((node) => node.machine.state.ok));

  // A slotmesh node replicates a Redis master, which is then killed. Two Redis masters and two slotmesh
  // masters can vote.
  const oldMasterId = await cli(redisPorts[0]!, "cluster", "myid");
  third!.must({ type: "replicate", node: oldMasterId });
  await untilAgreed(redisPorts, ours, 6);
  await servers.get(redisPorts[0]!)!.stop("SIGKILL");
  await eventually(() => third!.machine.state.slots.owner(0)?.id === idOf(third));
  const left = redisPorts.slice(1);
  await eventually(async () => (await cli(left[0]!, "cluster", "info")).includes("cluster_state:ok"));
  expect(await cli(left[0]!, "cluster", "nodes")).toContain(`${idOf(third)} 127.0.0.1:`);
  // Three of the four votes are enough, so one of the two Redis masters may not have voted if it learned of
  // the failure late. On a busy machine, several elections may be needed, so the vote count may exceed 1.
  const votes = await Promise.all(left.map((port) => cli(port, "cluster", "info")));
  expect(votes.join()).toMatch(/auth-ack_sent:[1-9]/);
  for (const port of left) await cli(port, "cluster", "forget", oldMasterId);
  for (const node of ours) node.must({ type: "forget", node: oldMasterId });

  // A Redis node replicates a slotmesh master, which is then stopped.
  const fresh = await startRedisNode();
  await cli(fresh, "cluster", "meet", "127.0.0.1", `${left[0]}`);
  await untilAgreed([...left, fresh], ours, 6);
  expect(await cli(fresh, "cluster", "replicate", idOf(first))).toBe("OK");
  await untilAgreed([...left, fresh], ours, 6);
  first!.stop();
  const promotedId = await cli(fresh, "cluster", "myid");
  await eventually(() => second!.machine.state.slots.owner(6000)?.id === promotedId);
  expect(second!.machine.state.sent.get("authAck")).toBeGreaterThan(0);
  await eventually(() => second!.machine.state.ok && third!.machine.state.ok);
});

test("Redis ignores the PING extension with which slotmesh offers its compact packet format once per link", async () => {
  const port = await startRedisNode();
  const node = await startBus();
  node.must({ type: "meet", ip: "127.0.0.1", port, busPort: port + 10_000 });
  await untilAgreed([port], [node], 2);

  // Redis parses a packet's extensions only if it knows the sender, which it did not during the handshake.
  // Restart the Redis node to get a new link. slotmesh's first PING on that link repeats the offer of the
  // compact format, and this time Redis parses the extension.
  const first = servers.get(port)!;
  await first.stop("SIGTERM");
  const pongCount = (): number => node.machine.state.received.get("pong") ?? 0;
  const before = pongCount();
  const second = await startRedis(
    scope,
    { "cluster-enabled": "yes", loglevel: "verbose" },
    { dir: first.dir, port },
  );
  await eventually(() => pongCount() > before + 3);
  const warnings = second.child.output.match(/Received unknown extension type 29549/g) ?? [];
  expect(warnings.length).toBeGreaterThan(0);
  expect(warnings.length).toBeLessThan(pongCount() - before);
  await untilAgreed([port], [node], 2);
  expect(node.malformedCount).toBe(0);
});
