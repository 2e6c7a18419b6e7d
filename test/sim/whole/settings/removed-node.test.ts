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
