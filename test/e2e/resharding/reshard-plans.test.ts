// Runs the resharding commands on real clusters with uneven data, little memory or restricted access.
import { afterEach, describe, expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { nodesOf } from "../../support/cluster.ts";
import { CommandLink, withLink } from "../../../src/client/command-link.ts";
import { operate, refusalOf } from "../../support/clusters/operations.ts";
import { runCli } from "../../support/copy/cli.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { type Flags, type Server, startSlotmesh } from "../../support/servers.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";

const scope = fileScope();
afterEach(() => scope.close());

type Kind = "slotmesh" | "valkey";
type Pair = readonly [Server, Server];
type Masters = readonly [Server, Server, Server];

const startNode = (kind: Kind, directives: Record<string, string> = {}): Promise<Server> => {
  const all = { "cluster-enabled": "yes", ...directives };
  return kind === "valkey" ? startPeer(scope, kind, all) : startSlotmesh(scope, all);
};

async function startMasters(kind: Kind): Promise<Masters> {
  const flags = { "cluster-node-timeout": 15_000 };
  return (await startDeployment(scope, { product: kind, masters: 3, flags })).masters as Masters;
}

const startPair = async (flags: Flags = {}): Promise<Pair> =>
  (await startDeployment(scope, { masters: 2, flags })).masters as Pair;

const ask = async (server: Server, ...words: (string | number)[]): Promise<unknown> =>
  await (await server.connect()).ask(...words);
const keyCounts = (servers: readonly Server[]): Promise<number[]> =>
  Promise.all(servers.map(async (server) => Number(await ask(server, "DBSIZE"))));

/** Writes one key to every sixth slot from `firstSlot` on. */
async function fill(server: Server, firstSlot: number, count: number, valueBytes: number): Promise<void> {
  const client = await server.connect();
  const tags = tagsFor(Array.from({ length: count }, (_, i) => firstSlot + i * 6));
  await client.mustAll(tags.map((tag) => ["SET", `{${tag}}`, "v".repeat(valueBytes)]));
}

async function leaveFree(server: Server, bytes: number): Promise<void> {
  const info = String(await ask(server, "INFO", "memory"));
  const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)![1]);
  const limit = field("used_memory") - field("mem_not_counted_for_evict") + bytes;
  expect(await ask(server, "CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru")).toBe(
    "OK",
  );
}

test("a few keys in a narrow range are divided evenly", async () => {
  const servers = await startMasters("slotmesh");
  await fill(servers[0], 0, 300, 1);
  await operate(servers[0].port, "rebalance --by keys");
  expect(await operate(servers[0].port, "rebalance --by keys")).toContain("already balanced");
  expect(await keyCounts(servers)).toEqual([100, 100, 100]);
});

for (const kind of ["slotmesh", "valkey"] as const)
  describe.skipIf(kind === "valkey" && !hasPeer(kind))(`with ${kind}`, () => {
    test("memory is evened out in few ranges, and distant empty slots stay", async () => {
      const servers = await startMasters(kind);
      await fill(servers[0], 0, 150, 20_000);
      await fill(servers[1], 6000, 150, 20_000);
      await fill(servers[2], 12_000, 2, 10);
      expect(await operate(servers[0].port, "rebalance --by memory")).toMatch(/memory +after\n.*MiB/);
      expect(await operate(servers[0].port, "rebalance --by memory")).toContain("already balanced");
      for (const count of await keyCounts(servers)) expect(count).toBeWithin(99, 104);
      expect((await nodesOf(servers[0].port)).flatMap(({ slots }) => slots).length).toBeLessThan(12);
      expect(await ask(servers[0], "GET", `{${tagsFor([5000])[0]}}`)).toBeNull();
    });

    if (kind === "valkey" && !IS_LONG_RUN) return;
    test("a plan that does not fit is refused, and a drain uses the memory that is free", async () => {
      const [a, b, c] = await startMasters(kind);
      const added = await startNode(kind);
      await fill(a, 0, 900, 10_000);
      await fill(b, 6000, 100, 10_000);
      for (const server of [b, c]) await leaveFree(server, 3_000_000);
      await leaveFree(added, 1_000_000);
      for (const line of [`drain ${a.port}`, `rebalance --weight ${a.port}=0.01`, `add-node ${added.port}`])
        expect(await refusalOf(a.port, line)).toMatch(
          /would receive \S+ MiB, but has .* free.*--allow-eviction/s,
        );
      expect(await keyCounts([a, b, c])).toEqual([900, 100, 0]);
      await leaveFree(c, 30_000_000);
      await operate(b.port, `drain ${a.port}`);
      const [onB, onC] = await keyCounts([b, c]);
      expect(onB! + onC!).toBe(1000);
    });
  });

test("--allow-eviction drains more data than the target can hold", async () => {
  const [a, b] = await startPair();
  await fill(a, 0, 450, 10_000);
  await leaveFree(b, 3_000_000);
  expect(
    await runCli(["drain", a.address, "--allow-eviction", "--yes", "--port", `${b.port}`]),
  ).toMatchObject({
    code: 0,
    output: expect.stringMatching(/Keys will be evicted.*can be stopped/s),
  });
});

test("the library and its dashboard evict keys only on request", async () => {
  await using cluster = await startCluster({
    masters: 2,
    replicas: 0,
    config: { maxmemory: "10mb", "maxmemory-policy": "allkeys-lru" },
  });
  const [first, second] = cluster.nodes;
  for (const [i, { host, port }] of cluster.nodes.entries())
    await withLink(CommandLink.open({ host, port }, 60_000), async (link) => {
      const [tag] = tagsFor([i * 10_000]);
      for (let key = 0; key < 600; key++) await link.text("SET", `{${tag}}${key}`, "v".repeat(10_000));
    });
  const move = { slots: [{ start: 0, end: 0 }], to: second! };
  expect(await cluster.reshard(move).catch(String)).toMatch(/would receive.*allowEviction/);
  const page = await DashboardClient.open(scope, await cluster.dashboard());
  await page.untilOk(2);
  const request = { kind: "drain", nodeId: first!.id } as const;
  expect(JSON.stringify(await page.plan(request))).toContain("does not fit");
  expect(JSON.stringify(await page.plan({ ...request, allowEviction: true }))).toContain(
    "Keys will be evicted",
  );
  await cluster.reshard({ ...move, allowEviction: true });
});

test("the maxmemory of a replica gives a warning, or a refusal if the replica applies it", async () => {
  const [a, b] = await startPair();
  const replica = await startNode("slotmesh");
  await fill(a, 0, 900, 10_000);
  await leaveFree(replica, 2_000_000);
  const demand = `Replica ${replica.port} would receive`;
  expect(await operate(a.port, `add-node ${replica.port} --replica-of ${a.port} --dry-run`)).toContain(
    `Warning: ${demand}`,
  );
  await operate(a.port, `add-node ${replica.port} --replica-of ${b.port}`);
  expect(await operate(a.port, "rebalance --by keys --dry-run")).toContain(`Warning: ${demand}`);
  expect(await ask(replica, "CONFIG", "SET", "replica-ignore-maxmemory", "no")).toBe("OK");
  expect(await refusalOf(a.port, "rebalance --by keys")).toContain(demand);
});

test("the memory ceiling of a new master or replica is checked", async () => {
  const [a, small] = await Promise.all([
    startNode("slotmesh", { "cluster-solo": "yes" }),
    startNode("slotmesh", { "memory-ceiling": "16mb" }),
  ]);
  await fill(a, 9000, 600, 10_000);
  for (const flags of ["--allow-eviction", `--replica-of ${a.port}`])
    expect(await refusalOf(a.port, `add-node ${small.port} ${flags}`)).toContain(
      "that its memory ceiling allows",
    );
});

test("the load is measured without CONFIG if the statistics are on", async () => {
  const servers = await startPair({ "cluster-slot-stats-enabled": "yes" });
  for (const server of servers) expect(await ask(server, "ACL", "SETUSER", "default", "-config")).toBe("OK");
  expect(await operate(servers[0].port, "rebalance --by load --window 0.1")).toContain("idle");
});

test("nodes migrate with requirepass alone, and missing access is named before a slot moves", async () => {
  const servers = await startMasters("slotmesh");
  const ports = servers.map(({ port }) => port);
  const [a, b, c] = await Promise.all([servers[0].connect(), servers[1].connect(), servers[2].connect()]);
  const limited = await servers[1].connect();
  for (const client of [a, b, c]) await client.ok("CONFIG", "SET", "requirepass", "secret");
  expect(await b.ask("CLUSTER", "MIGRATION", "IMPORT", 0, 0)).toMatch(/^[0-9a-f]{40}$/);
  await eventually(
    async () => String(await b.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")).includes("completed"),
    60_000,
  );

  await b.ok("ACL", "SETUSER", "mover", "on", ">other", "~*", "+cluster");
  await limited.ok("AUTH", "mover", "other");
  expect(String(await limited.ask("CLUSTER", "MIGRATION", "IMPORT", 1, 1).catch(String))).toMatch(
    /NOAUTH.*masterauth/,
  );

  const drain = `drain ${ports[0]} --pass secret`;
  for (const [client, command] of [
    [b, "syncslots"],
    [c, "syncslots"],
    [c, "forget"],
  ] as const) {
    await client.ok("ACL", "SETUSER", "default", `-cluster|${command}`);
    const output = await refusalOf(servers[0].port, drain);
    expect(output).toContain(`cluster|${command}`);
    expect(output).not.toContain("again");
    expect(await a.ask("CLUSTER", "NODES")).toContain(" 1-5460\n");
    await client.ok("ACL", "SETUSER", "default", "+@all");
  }
  await operate(servers[0].port, drain);
});

test("requirepass is not sent to a server that has taken a member's address", async () => {
  const [a, b] = await startPair();
  const [client, id] = [await a.connect(), String(await ask(b, "CLUSTER", "MYID"))];
  await client.ok("CONFIG", "SET", "requirepass", "secret", "cluster-node-timeout", 600_000);
  await b.stop();
  const other = await startSlotmesh(scope, { "cluster-enabled": "no" }, { port: b.port, password: "other" });
  expect(String(await client.ask("CLUSTER", "SYNCSLOTS", "CHECK", id).catch(String))).toContain(
    "cluster bus",
  );
  expect(await ask(other, "ACL", "LOG")).toEqual([]);
});

test("requirepass is not sent for a default user who may have logged in without it", async () => {
  const [a, b] = await startPair();
  const [client, peer] = [await a.connect(), await b.connect()];
  const id = await peer.text("CLUSTER", "MYID");
  for (const each of [client, peer]) await each.ok("CONFIG", "SET", "requirepass", "secret");
  for (const [rules, expected] of [
    ["-config", /^OK$/],
    [">other", /NOAUTH/],
    ["<secret", /NOAUTH/],
    ["nopass", /NOAUTH/],
    ["+config|get", /^OK$/],
  ] as const) {
    await client.ok("ACL", "SETUSER", "default", rules);
    expect(await client.ask("CLUSTER", "SYNCSLOTS", "CHECK", id), rules).toMatch(expected);
  }
});
