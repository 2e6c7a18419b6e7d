// The credentials with which nodes ask each other, and the permissions with which a shard answers.
import { expect } from "bun:test";
import { emptyBitmap } from "../../../../../src/base/slot-bitmap.ts";
import { keysOf } from "../../../../support/search/bare-node.ts";
import { scenario, startCluster } from "../../steps.ts";
import {
  ALL,
  attempt,
  CREATE,
  KEYS,
  logIn,
  mastersOf,
  run,
  runOnAll,
  SEARCH,
  startWithIndex,
  writeDocuments,
} from "./steps.ts";

scenario("each shard applies its own rules for the calling user", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [first, second, third] = mastersOf(cluster);
  for (const server of [first, second]) await run(server, "ACL SETUSER app on >pw +@all ~*1");
  const app = await logIn(first, "app", "pw");
  const search = () => app.call(...SEARCH.split(" "));
  expect(await search()).toBe(`-NOPERM the user 'app' is missing or disabled on node ${third.id}`);
  await run(third, "ACL SETUSER app on >pw +@all -ft.search -ft.dropindex ~*");
  expect(await search()).toStartWith("-NOPERM");
  expect(await app.call("FT.DROPINDEX", "i", "DD")).toStartWith("-NOPERM");
  await run(third, "ACL SETUSER app +@all");
  const permitted = KEYS.filter((key, n) => key.endsWith("1") || n % 6 >= 4);
  expect(keysOf(await search())).toEqual(permitted.toSorted());
  await app.must("FT.DROPINDEX", "i", "DD");
  await run(first, CREATE);
  expect(keysOf(await run(first, SEARCH))).toEqual(ALL.filter((key) => !permitted.includes(key)));
});

scenario("the scores from all shards do not depend on forbidden keys", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [master] = mastersOf(cluster);
  await runOnAll(cluster, "ACL SETUSER app on >pw +@all ~*1");
  const app = await logIn(master, "app", "pw");
  await run(master, "FT.CREATE j SCHEMA n TAG");
  const search = () => app.must("FT.SEARCH", "j", "@n:{1|11|21}", "WITHSCORES");
  const before = await search();
  await runOnAll(cluster, "ACL SETUSER cleaner on >pw +@all ~*[^1]");
  const cleaner = await logIn(master, "cleaner", "pw");
  await cleaner.must("FT.DROPINDEX", "i", "DD");
  expect(await run(master, "FT.SEARCH j * LIMIT 0 0")).toEqual([3]);
  expect(await search()).toEqual(before);
});

scenario("REPLCONF SEARCH gives a restricted user nothing", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [server, other] = mastersOf(cluster);
  await run(server, "ACL SETUSER app on >pw +@all -psync ~app:*");
  const head = ["REPLCONF", "SEARCH", other.id, server.id];
  const app = await logIn(server, "app", "pw");
  expect(await app.call(...head, "read", "i")).toStartWith("-NOPERM");
  const deletion = ["query", "delete", "default", "i", 1, "", emptyBitmap()];
  for (const rules of ["+psync +replconf +cluster|nodes +info", "~* +@all -@write", "~app:* +@all"]) {
    await run(server, `ACL SETUSER reader reset on >pw ${rules}`);
    const reader = await logIn(server, "reader", "pw");
    for (const words of [["write"], deletion])
      expect(await reader.call(...head, ...words)).toContain("refused");
  }
  for (const words of [["query", "search"], ["write", "{"], ["other"]])
    expect(await server.call(...head, ...words)).toBe("-ERR malformed search message");
});

scenario("a user that may only replicate can search, and a change names the missing rule", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [master] = mastersOf(cluster);
  await runOnAll(cluster, "ACL SETUSER node on >pw +psync +replconf");
  await runOnAll(cluster, "CONFIG SET masteruser node masterauth pw");
  await runOnAll(cluster, "CLIENT KILL TYPE normal");
  expect(keysOf(await attempt(master, SEARCH))).toEqual(ALL);
  expect(await attempt(master, "FT.DROPINDEX i")).toMatch(/^-ERR node .* denies access .* \+cluster$/);
  expect(await run(master, "FT._LIST")).toEqual(["i"]);
  await runOnAll(cluster, "ACL SETUSER node ~* +cluster");
  expect(await attempt(master, "FT.DROPINDEX i")).toBe("OK");
});

scenario("nodes log in with requirepass only if the bus authenticates them", async (sim) => {
  const cluster = await startCluster(sim);
  const [master] = mastersOf(cluster);
  await writeDocuments(cluster);
  await runOnAll(cluster, "CONFIG SET requirepass secret cluster-bus-port-protected-mode no");
  const admin = await logIn(master, "secret");
  expect(await admin.call(...CREATE.split(" "))).toMatch(
    /^-ERR node .* denies access .*NOAUTH.* set masterauth/,
  );
  await runOnAll(cluster, "CONFIG SET cluster-bus-port-protected-mode yes");
  await cluster.untilHealthy();
  await admin.must(...CREATE.split(" "));
  expect(keysOf(await admin.must(...SEARCH.split(" ")))).toEqual(ALL);
});
