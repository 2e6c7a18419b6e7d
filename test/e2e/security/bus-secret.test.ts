// Tests `cluster-bus-secret`, a shared secret that authenticates nodes on the cluster bus. Nodes that share
// the secret form a normal cluster, and nodes without the secret cannot join.
import { afterEach, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type EmbeddedServer, startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  clusterInfo,
  createWithCli,
  nodesOf,
  startNodes,
  untilAgreed,
  untilOk,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { redisCli, startRedis7 } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
const running: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  for (const each of running.splice(0)) await each.stop();
});

const SECRET = "cluster-bus-secret";

async function serve(config: Record<string, string> = {}): Promise<EmbeddedServer> {
  const server = await startServer({ config: { "cluster-node-timeout": DETECTION_MS, ...config } });
  running.push(server);
  return server;
}

const refusedLinkCount = async (port: number): Promise<number> =>
  Number((await clusterInfo(port))["total_cluster_links_refused"] ?? 0);

/** Waits until each of these nodes has received a PONG from every peer at or after `sinceMs`. */
async function untilAnswered(ports: readonly number[], sinceMs: number): Promise<void> {
  const areAnswered = async (): Promise<boolean> => {
    const views = await Promise.all(ports.map((port) => nodesOf(port)));
    return views.every((nodes, i) =>
      nodes.every(({ port, pongAtMs }) => port === ports[i] || pongAtMs >= sinceMs),
    );
  };
  await eventually(areAnswered, "all peers reply after the secret has changed");
}

const countInLog = ({ dir }: { readonly dir: string }, text: string): number =>
  readFileSync(join(dir, "node.log"), "utf8").split(text).length - 1;

test("redis-cli creates a cluster from nodes that share a secret", async () => {
  const servers = await startNodes(scope, { ours: 3 }, { [SECRET]: "s3cret" });
  expect(await createWithCli(servers, 0)).toContain("[OK] All 16384 slots covered.");
  const ports = servers.map(({ port }) => port);
  await untilAgreed(ports);
  await untilOk(ports);
  expect(await Promise.all(ports.map(refusedLinkCount))).toEqual([0, 0, 0]);
});

test("a node without the secret cannot join, whichever side sends MEET, and each reason is logged once", async () => {
  const cluster = await startCluster({
    masters: 3,
    replicas: 0,
    config: { [SECRET]: "s3cret", "cluster-node-timeout": DETECTION_MS },
  });
  running.push(cluster);
  const [first] = cluster.nodes;
  const plain = await serve();
  const other = await serve({ [SECRET]: "another" });
  const redis = await startRedis7(scope, { "cluster-enabled": "yes", "cluster-node-timeout": DETECTION_MS });
  const member = first!.port;
  for (const { port } of [plain, other, redis]) {
    const before = await refusedLinkCount(member);
    await redisCli(["-p", port, "cluster", "meet", "127.0.0.1", member]);
    await eventually(async () => (await refusedLinkCount(member)) > before, "the link is refused");
    const afterFirstMeet = await refusedLinkCount(member);
    await redisCli(["-p", member, "cluster", "meet", "127.0.0.1", port]);
    await eventually(
      async () => (await refusedLinkCount(member)) > afterFirstMeet + 3,
      "several retries are refused",
    );
  }
  const knowsOnlyMembers = async (): Promise<boolean> =>
    (await clusterInfo(member))["cluster_known_nodes"] === "3";
  await eventually(knowsOnlyMembers, "the handshakes time out");
  await untilAgreed(cluster.ports);
  for (const { port } of [plain, other, redis]) {
    expect(
      countInLog(first!, `127.0.0.1:${port}: the peer closed the connection during authentication`),
    ).toBe(1);
    expect((await clusterInfo(port))["cluster_slots_assigned"]).toBe("0");
  }
  expect(countInLog(first!, "the peer does not sign its messages: it is a redis-server or")).toBe(1);
  expect(countInLog(first!, "the peer does not know this node's cluster-bus-secret")).toBe(1);
  expect(countInLog(plain, "the peer uses a cluster-bus-secret, but none is configured on this node")).toBe(
    1,
  );
});

test("a secret can be set on all nodes of a running cluster at once", async () => {
  const cluster = await startCluster({ masters: 3, replicas: 0 });
  running.push(cluster);
  const changedAtMs = Date.now();
  const first = `127.0.0.1:${cluster.ports[0]}`;
  await redisCli(["--cluster", "call", first, "config", "set", SECRET, "old"]);
  await untilAnswered(cluster.ports, changedAtMs);
});

test("a secret can be rotated node by node without any refused link", async () => {
  const cluster = await startCluster({ masters: 3, replicas: 0, config: { [SECRET]: "old" } });
  running.push(cluster);
  for (const secrets of ["new old", "new"]) {
    for (const port of cluster.ports) {
      const nowMs = Date.now();
      expect(await redisCli(["-p", port, "config", "set", SECRET, secrets])).toBe("OK\n");
      await untilAnswered([port], nowMs);
    }
  }
  const [first] = cluster.ports;
  expect(await redisCli(["-p", first!, "config", "get", SECRET])).toBe(`${SECRET}\nnew\n`);
  expect(await redisCli(["-p", first!, "config", "set", SECRET, "a b c"])).toContain("at most two secrets");
  // Check the log instead of the count of refused links, because only this warning indicates a wrong secret.
  // A connection may also close during its handshake when two nodes connect to each other at the same time.
  for (const node of cluster.nodes) expect(countInLog(node, "the peer does not know this node's")).toBe(0);
});
