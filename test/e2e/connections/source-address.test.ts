// `bind-source-addr`, and local clusters on an address that the system does not choose as the source.
import { expect, test } from "bun:test";
import { startCluster, startSentinels } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { freePortRun } from "../../support/ports.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
const HOST = "127.0.0.21";

const untilShown = (client: Client, request: string, text: string): Promise<unknown> =>
  eventually(async () => (await client.text(...request.split(" "))).includes(text), `${request} has ${text}`);

const ALL_CASES = RUNTIMES.flatMap((runtime) => ["TCP", "TLS"].map((kind) => [runtime, kind] as const));
/** Outside a soak: Bun with TCP, and Node with TLS. */
const CASES = variants(ALL_CASES, 0, 5);

test.each(CASES)("under %s, MIGRATE and replication use the address over %s", async (runtime, kind) => {
  const options = kind === "TLS" ? { tls: new TestCa(tempDir(scope)).issue() } : {};
  const flags = {
    "cluster-enabled": "no",
    "repl-diskless-sync-delay": 0,
    ...(kind === "TLS" && { "tls-cluster": "yes", "tls-replication": "yes" }),
  };
  const peer = await startSlotmesh(scope, flags, options);
  const node = await startSlotmesh(scope, { ...flags, "bind-source-addr": HOST }, { ...options, runtime });
  const [atPeer, atNode] = [await peer.connect(), await node.connect()];
  await atNode.ok("SET", "key", "value");
  await atNode.ok("MIGRATE", "127.0.0.1", peer.port, "key", 0, 30_000);
  expect(await atPeer.text("CLIENT", "LIST")).toContain(` addr=${HOST}:`);

  // Like Redis, the node connects even if the machine lacks the address, or if the family differs.
  for (const [source, master, seen] of [
    ["127.0.0.2", "127.0.0.1", "127.0.0.2"],
    ["192.0.2.1", "127.0.0.1", "127.0.0.1"],
    ["127.0.0.3", "localhost", "127.0.0.3"],
    ["::1", "127.0.0.1", "127.0.0.1"],
  ] as const) {
    await atNode.ok("CONFIG", "SET", "bind-source-addr", source);
    await atNode.ok("REPLICAOF", master, peer.port);
    await untilShown(atPeer, "INFO replication", `ip=${seen},`);
    await untilShown(atNode, "INFO replication", "master_link_status:up");
    await atNode.ok("REPLICAOF", "NO", "ONE");
    await untilShown(atPeer, "INFO replication", "connected_slaves:0");
  }
  await Promise.all([node.stop(), peer.stop()]);
  expect(node.child.output.match(/(?<=from bind-source-addr ")[^"]+/g)).toEqual(["192.0.2.1", "::1"]);
});

test.each([
  ["a cluster", "--masters 2 --replicas 1", "all 16384 slots served", "CLUSTER NODES"],
  ["sentinels", "--sentinels 2 --sentinel-port SENTINEL", "a failover starts", "CLIENT LIST TYPE pubsub"],
])("slotmesh cluster --bind starts %s", async (_, flags, readyText, request) => {
  const port = await freePortRun(4);
  const args = `cluster --bind ${HOST} --port ${port} ${flags.replace("SENTINEL", String(port + 2))}`;
  const child = spawn(scope, [...slotmesh("bun"), ...args.split(" ")]);
  await eventually(
    () => child.output.includes(readyText) || !child.isRunning,
    120_000,
    "the nodes are ready",
  );
  expect(child.output).toContain(readyText);
  const client = await Client.open(port, { host: HOST });
  scope.defer(() => client.close());
  await untilShown(client, request, HOST);
  expect(await client.text(...request.split(" "))).not.toContain("127.0.0.1:");
  await child.stop("SIGTERM");
});

test("a node joins an embedded cluster that has bind", async () => {
  const cluster = await startCluster({ masters: 2, replicas: 0, config: { bind: HOST } });
  scope.defer(() => cluster.stop());
  await cluster.reset();
  const added = await cluster.addNode();
  expect(String(await added.command("CLUSTER", "NODES")).match(/127[\d.]+(?=:)/g)).toEqual([
    HOST,
    HOST,
    HOST,
  ]);
});

test.each(variants([{ bind: HOST }, { bind: HOST, "bind-source-addr": HOST }], 0))(
  "sentinels fail over with %j",
  async (config) => {
    const deployment = await startSentinels({ sentinels: 1, config, downAfterMs: DETECTION_MS });
    scope.defer(() => deployment.stop());
    const master = deployment.masters[0]!;
    await master.kill();
    const isPromoted = async (): Promise<boolean> =>
      String(await master.replicas[0]!.command("ROLE")).startsWith("master");
    expect(await eventually(isPromoted, 120_000, "the replica is promoted")).toBe(true);
  },
);
