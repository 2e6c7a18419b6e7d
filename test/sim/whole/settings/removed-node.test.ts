// A node that the cluster has forgotten keeps running, with live data and the nodes' password.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import { scenario } from "../steps.ts";
import { firstLogin, SettingsBed, tryLogin, usersFile } from "./bed.ts";

scenario("a removed node refuses the users that the cluster revokes later", async (sim) => {
  const bed = await SettingsBed.start(sim);
  for (const server of bed.servers) await server.must("CONFIG", "SET", "cluster-node-timeout", 60_000);
  const removed = bed.cluster.shards[2]!.pop()!;
  for (const server of bed.servers) await server.must("CLUSTER", "FORGET", removed.id);
  await sim.sleep(1000);
  await bed.apply(usersFile("kept"));
  await sim.sleep(150);
  expect(String((await tryLogin(removed, "revoked"))[0])).toStartWith("-WRONGPASS");
  removed.kill();
  await bed.apply(usersFile());
  expect(String(await firstLogin(sim, removed, "kept"))).toStartWith("-WRONGPASS");
});

scenario("a removed node does not learn the nodes' next password", async (sim) => {
  const bed = await SettingsBed.start(sim);
  const removed = bed.cluster.shards[2]!.pop()!;
  for (const server of bed.servers) await server.must("CLUSTER", "FORGET", removed.id);
  await sim.sleep(1000);
  await bed.apply(usersFile().replace(">node", ">node >next"));
  await bed.set("masterauth", "next");
  await sim.sleep(5000);
  const hasPassword = (password: string) => async () =>
    String(await removed.must("CONFIG", "GET", "masterauth")) === `masterauth,${password}`;
  expect(await bed.valuesOf("masterauth")).toEqual(new Set(["next"]));
  expect(await hasPassword("node")()).toBe(true);

  await bed.servers[0]!.must("CLUSTER", "MEET", removed.host, PORT);
  await sim.until("the node has joined again and has the password", hasPassword("next"));
});

scenario("drain names the secrets that the removed node keeps", async (sim) => {
  const bed = await SettingsBed.start(sim);
  expect(await bed.drain(bed.cluster.shards[2]!.pop()!)).toContain("still has the cluster's masterauth.");
  for (const server of bed.servers) await server.must("CONFIG", "SET", "masterauth", "");
  expect(await bed.drain(bed.cluster.shards[1]!.pop()!)).toMatch(/^.* it can be stopped\.$/);
});

scenario("drain warns of secrets that its user may not read", async (sim) => {
  const bed = await SettingsBed.start(sim);
  for (const server of bed.servers) await server.must("ACL", "SETUSER", "default", "-config");
  expect(await bed.drain(bed.cluster.shards[2]!.pop()!)).toContain("rotate each secret");
});

scenario("a removed replica receives no writes after a rotation of the nodes' password", async (sim) => {
  const bed = await SettingsBed.start(sim, { masters: 1, replicas: 2 });
  const removed = bed.cluster.shards[0]!.pop()!;
  const master = bed.servers[0]!;
  await bed.drain(removed);
  await bed.apply(usersFile().replace(">node", ">node >next"));
  await bed.set("masterauth", "next");
  await sim.sleep(3000);
  expect(await removed.info("replication")).toMatchObject({ master_link_status: "up" });
  await bed.apply(usersFile().replace(">node", ">next"));
  await sim.sleep(6000);
  await master.must("SET", "key", "new");
  expect(await master.must("WAIT", 2, 500)).toBe(1);
  expect(await removed.info("replication")).toMatchObject({ master_link_status: "down" });
});

scenario("a removed node with a full disk closes the connections of a revoked user", async (sim) => {
  const bed = await SettingsBed.start(sim);
  const removed = bed.cluster.shards[2]!.pop()!;
  await bed.drain(removed);
  const connection = removed.connect();
  await connection.must("AUTH", "revoked", "secret");
  removed.volume.capacityBytes = 0;
  await bed.apply(usersFile("kept"));
  await sim.until("the connection is closed", () => connection.isClosed);
  expect(String((await tryLogin(removed, "revoked"))[0])).toStartWith("-WRONGPASS");
});
