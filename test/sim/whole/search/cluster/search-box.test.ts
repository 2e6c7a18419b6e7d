// Highlights and tag values across three shards, and on a pinned database.
import { expect } from "bun:test";
import type { Simulation } from "../../../io/simulation.ts";
import type { Cluster } from "../../cluster.ts";
import { isFinished, beginAtomicMigration } from "../../migrations.ts";
import { run as runAll } from "../../scenarios/support/pinned.ts";
import { SLOT, startBoth } from "../../scenarios/support/proxied.ts";
import { migrateSlot, newestMigration, scenario, startCluster } from "../../steps.ts";
import { slowDownIndexing } from "./indexing.ts";
import { attempt, KEYS, logIn, mastersOf, moveOneKey, run, runOnAll, SLOTS } from "./steps.ts";

const CREATE = "FT.CREATE i SCHEMA n NUMERIC t TEXT tags TAG";
const TAGS = "FT.TAGVALS i tags";

const tagsOf = (keep: (n: number) => boolean = () => true): string[] =>
  ["all", ...KEYS.flatMap((_, n) => (keep(n) ? `t${n}` : []))].toSorted();

async function start(sim: Simulation): Promise<Cluster> {
  const cluster = await startCluster(sim, { replicas: 1 });
  await run(cluster.servers[0]!, CREATE);
  for (const [n, key] of KEYS.entries()) {
    const owner = await cluster.ownerOf(SLOTS[n % SLOTS.length]!);
    await owner!.must("HSET", key, "n", n, "t", `far before é${n} Walks after far`, "tags", `all,t${n}`);
  }
  await cluster.untilHealthy();
  return cluster;
}

scenario("every node returns the highlights and the tags of all shards", async (sim) => {
  const cluster = await start(sim);
  const search = "FT.SEARCH i walking SORTBY n LIMIT 2 9 RETURN 3 t AS x SUMMARIZE LEN 3 HIGHLIGHT TAGS [ ]";
  const page = KEYS.slice(2, 11).flatMap((key, i) => [key, ["x", `é${i + 2} [Walks] after... `]]);
  await run(cluster.servers[0]!, "FT.ALIASADD alias i");
  for (const server of cluster.servers) {
    expect(await run(server, search)).toEqual([KEYS.length, ...page]);
    expect(await run(server, TAGS)).toEqual(tagsOf());
    expect(await run(server, "FT.TAGVALS alias tags")).toEqual(tagsOf());
    expect(await attempt(server, "FT.TAGVALS i t")).toBe("-Not a tag field");
  }
});

scenario("no shard returns the tags of expired or forbidden documents", async (sim) => {
  const cluster = await start(sim);
  const [first, second] = mastersOf(cluster);
  await runOnAll(cluster, "ACL SETUSER app on >pw +@all ~*1");
  const app = await logIn(first, "app", "pw");
  expect(await app.must(...TAGS.split(" "))).toEqual(tagsOf((n) => KEYS[n]!.endsWith("1")));
  await second.must("PEXPIRE", KEYS[2]!, 100);
  await sim.sleep(101);
  expect(await run(first, TAGS)).toEqual(tagsOf((n) => n !== 2));
});

scenario("the tags are complete while a slot moves, or the request fails", async (sim) => {
  const cluster = await start(sim);
  const [source, target, other] = mastersOf(cluster);
  slowDownIndexing(sim, source); // its entries of the slot stay
  expect(await beginAtomicMigration(source, target, 1, 1)).toBe("OK");
  do expect(await run(other, TAGS)).toEqual(tagsOf());
  while (!isFinished(String((await newestMigration(source))["state"])));
  await cluster.untilHealthy();
  await target.must("DEL", KEYS[1]!);
  expect(await run(other, TAGS)).toEqual(tagsOf((n) => n !== 1));
  await moveOneKey(cluster, source, target);
  expect(await attempt(other, TAGS)).toStartWith("-TRYAGAIN");
});

scenario("the proxy serves highlights and tags of a pinned database, also after a move", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim);
  const client = await proxy.connect(2);
  await runAll(await proxy.connect(), `${CREATE}, HSET a tags zero`);
  await runAll(client, `${CREATE}, HSET a t fig tags two`);
  const requests = `${TAGS}, FT.SEARCH i fig RETURN 1 t HIGHLIGHT, SELECT 0, ${TAGS}, SELECT 2`;
  const expected = [["two"], [1, "a", ["t", "<b>fig</b>"]], "OK", ["zero"], "OK"];
  expect(await runAll(client, requests)).toEqual(expected);
  await migrateSlot(sim, owner, other, SLOT);
  await cluster.untilHealthy();
  expect(await runAll(client, requests)).toEqual(expected);
});
