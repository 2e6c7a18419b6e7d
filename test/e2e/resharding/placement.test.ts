// Repairs, grows and shrinks clusters on several hosts. See `placed` for the notation of the shards.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import { giveShareOfSlots } from "../../../src/admin/placement/new-masters.ts";
import { repairPlacement } from "../../../src/admin/placement/repair.ts";
import { Scope } from "../../support/cleanup.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import {
  addressOf,
  agreeingUi,
  NODE_TIMEOUT_MS,
  PlacedCluster,
} from "../../support/clusters/placed-cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { longTest } from "../../support/repetitions.ts";
import { startRedis7 } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

let scope: Scope;
beforeEach(() => void (scope = new Scope()));
afterEach(() => scope.close());

const ACKS = { "cluster-write-acks": 1 };

async function succeed(cluster: PlacedCluster, line: string, entry?: string): Promise<string> {
  const { code, output } = await cluster.run(line.split(" "), entry);
  expect(code, output).toBe(0);
  return output;
}

async function connect(cluster: PlacedCluster): Promise<LiveCluster> {
  const live = await LiveCluster.connect({ host: "127.0.0.1", port: cluster.at("A1").server.port });
  scope.defer(() => live.close());
  return live;
}

async function startLoad(cluster: PlacedCluster): Promise<ClusterLoad> {
  // A failover closes the connections that wait for acknowledgements.
  const load = new ClusterLoad({ ports: [cluster.at("A1").server.port], clients: 2, nodesMayDie: true });
  scope.defer(() => load.close());
  await load.start();
  return load;
}

longTest("a fourth host is added and drained under load, and no acknowledged write is lost", async () => {
  const cluster = await PlacedCluster.start(scope, "ABC ABC BCA -D -D -D", { flags: ACKS });
  const load = await startLoad(cluster);
  const live = await connect(cluster);
  const added = await repairPlacement(live, { replicas: 2, addShards: true }, agreeingUi());
  await giveShareOfSlots(live, added, agreeingUi());
  await live.untilAgreed();
  expect(await cluster.placement()).toEqual({ shards: "ABC ABD ACD BCD", masters: "ABCD" });

  const output = await succeed(cluster, `drain ${addressOf("D")} --yes`, "D1");
  expect(output).not.toContain("Warning");
  expect(await cluster.placement()).toEqual({ shards: "ABC ABC ABC", masters: "ABC" });
  expect(await succeed(cluster, "rebalance --placement")).toBe("The placement is already safe.\n");
  const report = await load.stop();
  expect(report).toMatchObject({ errorTexts: {}, lost: 0, wrong: 0 });
  expect(report.writes).toBeGreaterThan(0);
});

longTest("an interrupted exchange of the only replicas is finished by the next run", async () => {
  const cluster = await PlacedCluster.start(scope, "AA BC CB", { flags: ACKS });
  const load = await startLoad(cluster);
  expect(await succeed(cluster, "rebalance --placement --dry-run")).toContain("has no replica for a time");
  let groups = 0;
  const beforeStep = () => (groups++ === 0 ? Promise.resolve() : Promise.reject(new Error("stopped")));
  await expect(repairPlacement(await connect(cluster), { beforeStep }, agreeingUi())).rejects.toThrow(
    "stopped",
  );
  expect((await cluster.placement()).shards).toMatch(/\b\w{3}\b/); // one shard has a replica too many

  expect(await succeed(cluster, "rebalance --placement --yes")).toContain("The placement is safe.");
  expect(await cluster.placement()).toEqual({ shards: "AB AC BC", masters: "ABC" });
  const directive = "cluster-allow-replica-migration";
  expect(await cluster.at("A2").client.ask("CONFIG", "GET", directive)).toEqual([directive, "yes"]);
  expect(await load.stop()).toMatchObject({ errorTexts: {}, lost: 0, wrong: 0 });

  const newcomer = await cluster.startNode("A3");
  const add = `add-node ${cluster.nameOf("A3")} --dry-run`;
  expect(await succeed(cluster, add)).toContain(
    `Warning: afterwards ${addressOf(newcomer.host)} has 2 of 4 masters`,
  );
  expect(await cluster.run(["drain", "db9.example"])).toMatchObject({
    code: 1,
    output: expect.stringContaining("there is no host db9.example"),
  });
});

test("a dead host is drained with cluster-write-acks, over TLS by a user with few permissions", async () => {
  const hosts = ["127.0.0.1", ...["A", "B", "C"].map(addressOf)];
  const tls = new TestCa(tempDir(scope)).issue("node", { hosts });
  const cluster = await PlacedCluster.start(scope, "AB BC AC", {
    flags: { ...ACKS, "tls-cluster": "yes", "tls-replication": "yes", masterauth: "admin" },
    options: { tls, password: "admin" },
    cliArgs: [...tls.cliArgs, "--user", "operator", "--pass", "secret"],
  });
  const survivorNames = ["A1", "A2", "B1", "B2"];
  const survivors = survivorNames.map((name) => cluster.at(name).client);
  const rules = ["~*", "+cluster", "+info", "+ping", "+config|get"];
  for (const client of survivors) await client.ok("ACL", "SETUSER", "operator", "on", ">secret", ...rules);
  const keys = { A2: "a", B2: "c" };
  for (const [name, key] of Object.entries(keys))
    await eventually(async () => (await cluster.at(name).client.ask("SET", key, "kept")) === "OK");
  for (const name of ["C1", "C2"]) await cluster.at(name).server.stop("SIGKILL");
  for (const client of survivors) await client.ok("CONFIG", "SET", "cluster-node-timeout", DETECTION_MS);
  // A node that missed the FAIL messages would need the long timeout to detect the failures itself.
  const knowsFailures = async (name: string): Promise<boolean> => {
    const failed = (await cluster.view(name)).filter(({ flags }) => flags.includes("fail"));
    return ["C1", "C2"].every((dead) => failed.some(({ id }) => id === cluster.at(dead).id));
  };
  for (const name of survivorNames)
    await eventually(() => knowsFailures(name), `${name} knows that the nodes of C have failed`);
  for (const client of survivors) await client.ok("CONFIG", "SET", "cluster-node-timeout", NODE_TIMEOUT_MS);

  const output = await succeed(cluster, `drain ${addressOf("C")} --yes`);
  expect(output).toContain("A safe majority needs nodes in three domains.");
  expect(await cluster.placement()).toEqual({ shards: "AB AB", masters: "AB" });
  expect(output).toContain("lacks replicas and takes no slots");
  for (const key of Object.values(keys))
    expect(await Promise.all(survivors.map((client) => client.ask("GET", key)))).toContain("kept");
});

test("a Redis cluster is repaired, and a node that dies meanwhile ends the repair", async () => {
  const cluster = await PlacedCluster.start(scope, "AB AC BC -A -B", {
    start: startRedis7,
    flags: { "cluster-node-timeout": 10_000 }, // Redis announces a new role only in its heartbeats
  });
  const [source, target] = [cluster.at("A1"), cluster.at("A3")];
  await target.client.ok("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id);
  await source.client.ok("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id);
  expect(await cluster.run(["rebalance", "--placement", "--yes"])).toMatchObject({
    code: 1,
    output: expect.stringContaining("unfinished key-by-key migration"),
  });
  for (const { client } of [source, target]) await client.ok("CLUSTER", "SETSLOT", 0, "STABLE");

  expect(await succeed(cluster, "rebalance --placement --yes")).toContain("The placement is safe.");
  expect((await cluster.placement()).masters).toBe("ABC");

  const live = await connect(cluster);
  const spares = [cluster.at("A3"), cluster.at("B3")];
  for (const { client } of cluster.members.values())
    await client.ok("CONFIG", "SET", "repl-diskless-sync-delay", 600);
  const outcome = repairPlacement(live, { replicas: 2 }, agreeingUi()).catch(String);
  const isReplica = async () =>
    (await cluster.view()).some(
      ({ id, master }) => master !== "-" && spares.some((spare) => spare.id === id),
    );
  await eventually(isReplica, "a spare has become a replica");
  await Promise.all(spares.map(({ server }) => server.stop("SIGKILL")));
  expect(await outcome).toContain("Stopped after 0 of 2 steps");
});

longTest("a host with the only copies of its shards is drained", async () => {
  const cluster = await PlacedCluster.start(scope, "A B C D D");
  const load = await startLoad(cluster);
  await succeed(cluster, `drain ${addressOf("D")} --yes`);
  expect(await cluster.placement()).toEqual({ shards: "A B C", masters: "ABC" });
  expect(await load.stop()).toMatchObject({ errorTexts: {}, lost: 0, wrong: 0 });
});
