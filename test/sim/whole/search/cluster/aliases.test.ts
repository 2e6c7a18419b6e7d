// Aliases, synonyms and SKIPINITIALSCAN in a cluster.
import { expect } from "bun:test";
import { soon } from "../../../../../src/io/clock.ts";
import { moveAlias } from "../../../../../src/search/aliases.ts";
import { readLog } from "../../../../support/deferred.ts";
import type { Plain } from "../../../../support/resp.ts";
import { keysOf } from "../../../../support/search/bare-node.ts";
import type { Cluster } from "../../cluster.ts";
import { moveDatabase, pinned, run as runAll, select, SLOT } from "../../scenarios/support/pinned.ts";
import { bedScenario } from "../../scenarios/support/testbed.ts";
import type { Server } from "../../server.ts";
import { addServer, cut, migrateSlot, scenario, untilPromoted } from "../../steps.ts";
import { ALL, attempt, KEYS, mastersOf, run, startWithIndex, untilListed } from "./steps.ts";

/** Generation `g` has the documents whose number has the remainder `g % 4` in a division by 4. All shards have some. */
const create = (g: number): string => `FT.CREATE g${g} FILTER @n%4==${g % 4} SCHEMA n NUMERIC`;
const keysIn = (g: number): string[] => KEYS.filter((_, n) => n % 4 === g % 4).toSorted();

async function live(server: Server): Promise<Plain> {
  const reply = await attempt(server, "FT.SEARCH live * NOCONTENT LIMIT 0 100");
  return Array.isArray(reply) ? keysOf(reply) : reply;
}

const aliasedOn = ({ node }: Server): string[] =>
  node!.layers.base.catalog.indexesWithAlias("live").map(({ name }) => name);

async function runLines(server: Server, ...lines: string[]): Promise<void> {
  for (const line of lines) await run(server, line);
}

async function expectEverywhere(cluster: Cluster, expected: Plain): Promise<void> {
  for (const server of cluster.servers) if (server.isRunning) expect(await live(server)).toEqual(expected);
}

scenario("queries on all nodes see one whole index while an alias moves and old indexes go", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const any = (): Server => sim.random.pick(cluster.servers);
  await runLines(any(), create(0), "FT.ALIASADD live g0");
  const LAST = 24;
  let [begun, confirmed, queries] = [0, 0, 0];
  const query = async (server: Server): Promise<void> => {
    for (let isDone = false; !isDone; queries++) {
      const oldest = confirmed;
      isDone = oldest === LAST;
      const keys = await live(server);
      expect(Array.from({ length: begun - oldest + 1 }, (_, n): Plain => keysIn(oldest + n))).toContainEqual(
        keys,
      );
    }
  };
  const rebuild = async (): Promise<void> => {
    for (let g = 1; g <= LAST; g++) {
      await run(any(), create(g));
      begun = g;
      await run(any(), `FT.ALIASUPDATE live g${g}`);
      confirmed = g;
      await run(any(), `FT.DROPINDEX g${g - 1}`);
    }
  };
  await Promise.all([rebuild(), ...cluster.servers.map(query)]);
  expect(queries).toBeGreaterThan(LAST * cluster.servers.length);
});

scenario("concurrent changes leave an alias on one index, and lose no synonym", async (sim) => {
  const cluster = await startWithIndex(sim);
  const { servers } = cluster;
  await runLines(servers[0]!, create(0), create(1), create(2));
  const onAll = (delayMs: number, line: (n: number) => string): Promise<Plain[]> =>
    Promise.all(servers.map((server, n) => sim.sleep(n * delayMs).then(() => attempt(server, line(n)))));
  for (let round = 0; round < 10; round++) {
    const added = await onAll(round * 0.1, (n) => `FT.ALIASADD live g${n}`);
    expect(added.toSorted()).toEqual(["-Alias already exists", "-Alias already exists", "OK"]);
    await expectEverywhere(cluster, keysIn(added.indexOf("OK")));
    const updated = await Promise.all([
      onAll(round * 0.1, (n) => `FT.ALIASUPDATE live g${n}`),
      onAll(round * 0.1, (n) => `FT.SYNUPDATE g0 group w${round}_${n}`),
    ]);
    expect(new Set(updated.flat())).toEqual(new Set(["OK"]));
    expect(aliasedOn(servers[0]!)).toHaveLength(1);
    for (const server of servers) expect(aliasedOn(server)).toEqual(aliasedOn(servers[0]!));
    const deleted = await onAll(round * 0.1, () => "FT.ALIASDEL live");
    expect(deleted.toSorted()).toEqual(["-Alias does not exist", "-Alias does not exist", "OK"]);
  }
  expect(await run(servers[1]!, "FT.SYNDUMP g0")).toHaveLength(2 * 30);
});

/** Runs two commands on two masters, the second one `delayMs` later. The delay can be negative. */
function race(cluster: Cluster, delayMs: number, ...lines: [string, string]): Promise<Plain[]> {
  const { sim } = cluster;
  const masters = sim.random.shuffle(mastersOf(cluster));
  const delays = [Math.max(0, -delayMs), Math.max(0, delayMs)];
  return Promise.all(lines.map((line, n) => sim.sleep(delays[n]!).then(() => attempt(masters[n]!, line))));
}

scenario("an alias and an index never get the same name", async (sim) => {
  const cluster = await startWithIndex(sim);
  for (let n = 0; n < 16; n++) {
    const lines = [`FT.ALIASADD x${n} i`, `FT.CREATE x${n} SCHEMA n NUMERIC`] as const;
    expect([
      ["OK", "-Index already exists"],
      ["-Alias conflicts with an existing index name", "OK"],
    ] as Plain[]).toContainEqual(await race(cluster, n / 4 - 2, ...lines));
  }
});

scenario("a switch that fails because its target is dropped leaves the alias in place", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [master] = mastersOf(cluster);
  for (let g = 0; g < 32; g++) {
    await runLines(master, "FT.ALIASUPDATE live i", create(g));
    const [switched] = await race(cluster, g / 8 - 2, `FT.ALIASUPDATE live g${g}`, `FT.DROPINDEX g${g}`);
    expect(aliasedOn(master)).toEqual(switched === "OK" ? [] : ["i"]);
  }
});

scenario(
  "the log of every node has a switch as one unit, and only the new words of FT.SYNUPDATE",
  async (sim) => {
    const cluster = await startWithIndex(sim, { replicas: 1 });
    const [master, other] = mastersOf(cluster);
    await runLines(master, create(0), "FT.ALIASADD live i", "FT.SYNUPDATE i g first");
    const takeLog = readLog(other.node!);
    await runLines(master, "FT.SYNUPDATE i g second", "FT.ALIASUPDATE live g0");
    expect(String(takeLog())).toMatch(/slotmesh:synonyms \S+ \S+ i g second.*MULTI.*index.*index.*EXEC/s);
    await cluster.untilHealthy();
    for (const { node } of cluster.servers)
      expect(node!.layers.base.catalog.get("i")).toEqual(master.node!.layers.base.catalog.get("i"));
  },
);

scenario("a query passes both halves of a switch to the masters that lack it", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [master, other] = mastersOf(cluster);
  await runLines(master, create(0), "FT.ALIASADD live i");
  const aliased: string[][] = [];
  other.node!.layers.base.catalog.onChange(() => soon(() => aliased.push(aliasedOn(other))));
  const { catalog } = master.node!.layers.base;
  for (const definition of moveAlias(catalog, "live", catalog.get("g0")!.definition))
    catalog.put(catalog.revised(definition, "switch"), "replayed");
  expect(await live(master)).toEqual(keysIn(0));
  expect(aliased).toEqual([["g0"], ["g0"]]);
});

scenario("a replica that has missed a switch uses the new index and its synonyms", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1, directives: { "cluster-node-timeout": 5000 } });
  const [master, replica] = cluster.shards[0]! as [Server, Server];
  await runLines(master, "FT.ALIASADD live i", "FT.CREATE words SCHEMA t TEXT", `HSET ${KEYS[0]} t auto`);
  await cluster.untilHealthy();
  await run(replica, "CONFIG SET masterauth wrong");
  await run(master, "CLIENT KILL TYPE replica");
  await sim.sleep(100);
  await runLines(master, "FT.ALIASUPDATE live words", "FT.SYNUPDATE live g car auto");
  expect(aliasedOn(replica)).toEqual(["i"]);
  await replica.must("CONFIG", "SET", "masterauth", "");
  expect(await run(replica, "FT.SEARCH live car NOCONTENT")).toEqual([1, KEYS[0]!]);
  expect(await run(replica, "FT.ALIASLIST i")).toEqual([]);
});

scenario("an alias survives a failover and restarts, and reaches a new master", async (sim) => {
  const directives = { appendonly: "yes", appendfsync: "always" };
  const cluster = await startWithIndex(sim, { replicas: 1, directives });
  const [absent, successor] = cluster.shards[0]! as [Server, Server];
  await runLines(absent, create(1), "FT.ALIASADD live i");
  await cluster.untilHealthy();
  absent.kill();
  await untilPromoted(sim, successor);
  expect(await live(successor)).toEqual(ALL);
  await run(successor, "FT.ALIASUPDATE live g1");
  absent.start();
  await cluster.untilHealthy();
  const added = await addServer(cluster);
  await sim.until("the new master has the alias", () => aliasedOn(added).length > 0);
  for (const server of cluster.servers) server.kill();
  for (const server of cluster.servers) server.start();
  await cluster.untilHealthy();
  await expectEverywhere(cluster, keysIn(1));
});

for (const drop of ["FT.DROPINDEX i", "FT.DROPINDEX live", "FLUSHALL"])
  scenario(`${drop} removes an alias for good`, async (sim) => {
    const cluster = await startWithIndex(sim, { replicas: 1 });
    const [first, second] = mastersOf(cluster);
    await run(first, "FT.ALIASADD live i");
    await run(second, drop);
    await untilListed(cluster, []);
    await run(first, "FT.CREATE i SCHEMA n NUMERIC");
    await expectEverywhere(cluster, expect.stringMatching(/^-live: no such index/));
  });

scenario("nothing changes while a master is down", async (sim) => {
  const directives = { "cluster-node-timeout": 60_000, "cluster-fast-fail": "no" };
  const cluster = await startWithIndex(sim, { replicas: 1, directives });
  const [absent, master, other] = mastersOf(cluster);
  const lines = ["FT.ALIASADD live i", "FT.SYNUPDATE i g x", "FT.CREATE j SKIPINITIALSCAN SCHEMA n NUMERIC"];
  absent.kill();
  for (const line of lines)
    expect(await attempt(master, line)).toMatch(/^-TRYAGAIN .* needs all masters with slots$/);
  expect([await run(other, "FT._LIST"), aliasedOn(other)]).toEqual([["i"], []]);
});

scenario("SKIPINITIALSCAN skips on every master, and a slot's new owner indexes its keys", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [first, second] = mastersOf(cluster);
  await runLines(second, "FT.CREATE new SKIPINITIALSCAN SCHEMA n NUMERIC", "FT.ALIASADD live new");
  await run(first, `HSET ${KEYS[1]} n 99`);
  await expectEverywhere(cluster, [KEYS[1]!]);
  await migrateSlot(sim, first, second, 0);
  await expectEverywhere(cluster, KEYS.filter((_, n) => n === 1 || n % 6 === 0).toSorted());
});

scenario("a master that misses FT.CREATE does not skip the keys written after the reply", async (sim) => {
  const cluster = await startWithIndex(sim, { directives: { "cluster-node-timeout": 60_000 } });
  const [master, other, absent] = mastersOf(cluster).toSorted((a, b) => (a.id < b.id ? -1 : 1)) as Server[];
  let heals: (() => void)[] = [];
  master!.node!.layers.base.catalog.onChange(() => {
    if (heals.length === 0)
      heals = [cut(sim, [master!, other!], [absent!]), cut(sim, [absent!], [master!, other!])];
  });
  expect(await attempt(master!, "FT.CREATE new SKIPINITIALSCAN SCHEMA n NUMERIC")).toBe("OK");
  expect(await run(absent!, "FT._LIST")).toEqual(["i"]);
  const key = ((await run(absent!, "KEYS *")) as string[])[0]!;
  await run(absent!, `HSET ${key} n 99`);
  for (const heal of heals) heal();
  await untilListed(cluster, ["i", "new"]);
  expect(await run(master!, "FT.SEARCH new * NOCONTENT")).toContain(key);
});

bedScenario("aliases and synonyms follow a pinned database", pinned([0, 1, 0]), async (bed) => {
  const lines = "FT.CREATE i SCHEMA t TEXT, HSET a t auto, FT.ALIASADD live i, FT.SYNUPDATE live g car auto";
  await runAll(await select(bed, "m0"), lines);
  await moveDatabase(bed, "m0", "m1");
  const search = async (name: string): Promise<Plain> =>
    await (await select(bed, name)).must("FT.SEARCH", "live", "car", "NOCONTENT");
  expect(await search("m1")).toEqual([1, "a"]);
  bed.kill("m1");
  await bed.until(() => bed.ownerOf(SLOT) === "r1a" && bed.state("r1a").ok, 20_000);
  expect(await search("r1a")).toEqual([1, "a"]);
});
