// FT.ALTER in a cluster.
import { expect, spyOn } from "bun:test";
import { entriesOf } from "../../../../../src/search/cluster/messages.ts";
import * as quorum from "../../../../../src/server/search/cluster/quorum.ts";
import type { Server } from "../../server.ts";
import { scenario } from "../../steps.ts";
import {
  ALL,
  attempt,
  CREATE,
  mastersOf,
  run,
  startWithIndex,
  untilListed,
  writeDocuments,
} from "./steps.ts";

const fieldsOf = (server: Server): string[] | undefined =>
  server.node!.layers.base.catalog.get("i")?.definition?.fields.map(({ name }) => name);

const add = (server: Server, field: string): Promise<unknown> =>
  attempt(server, `FT.ALTER i SCHEMA ADD ${field} TAG INDEXMISSING`);

scenario("concurrent changes on all nodes keep every field, and each is searchable at once", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const expected = ["n"];
  for (let round = 0; round < 6; round++) {
    await Promise.all(
      cluster.servers.map(async (server, n) => {
        const field = `f${round}_${n}`;
        expected.push(field);
        await sim.sleep(n * round * 0.1);
        expect(await add(server, field)).toBe("OK");
        const search = `FT.SEARCH i ismissing(@${field}) LIMIT 0 0 DIALECT 2`;
        expect(await attempt(sim.random.pick(cluster.servers), search)).toEqual([ALL.length]);
      }),
    );
    for (const master of mastersOf(cluster))
      expect(fieldsOf(master)!.toSorted()).toEqual(expected.toSorted());
  }
  await cluster.untilHealthy();
  for (const server of cluster.servers) expect(fieldsOf(server)).toEqual(fieldsOf(cluster.servers[0]!));
});

scenario("of two concurrent changes with a common field, one is refused", async (sim) => {
  const [first, second] = mastersOf(await startWithIndex(sim));
  for (let n = 0; n < 8; n++) {
    const replies = await Promise.all([add(first, `f${n}`), add(second, `f${n} TAG INDEXMISSING g${n}`)]);
    expect(replies.toSorted()).toEqual([`-Duplicate field in schema - f${n}`, "OK"]);
    expect(fieldsOf(first)!.includes(`g${n}`)).toBe(replies[1] === "OK");
  }
});

for (const drop of ["FT.DROPINDEX i", "FT.DROPINDEX i DD", "FLUSHALL"])
  scenario(`a change neither undoes nor fails a concurrent ${drop}`, async (sim) => {
    const cluster = await startWithIndex(sim);
    for (let delayMs = -2; delayMs < 2; delayMs += 0.25) {
      const [dropper, changer] = sim.random.shuffle(mastersOf(cluster));
      const [dropped, changed] = await Promise.all([
        sim.sleep(Math.max(0, delayMs)).then(() => attempt(dropper!, drop)),
        sim.sleep(Math.max(0, -delayMs)).then(() => add(changer!, "f")),
      ]);
      expect(dropped).toBe("OK");
      expect(changed).toMatch(/^OK$|^-i: no such index/);
      await untilListed(cluster, []);
      await run(changer!, CREATE);
      await writeDocuments(cluster);
    }
  });

scenario("nothing changes while a master is down", async (sim) => {
  const [absent, master, other] = mastersOf(await startWithIndex(sim));
  absent.kill();
  expect(await add(master, "f")).toBe("-TRYAGAIN FT.ALTER needs all masters with slots");
  expect([master, other].map(fieldsOf)).toEqual([["n"], ["n"]]);
});

// Nodes disagree about the arbiter while they have different views of the masters.
scenario("no confirmed alias or synonym is lost if each change has another arbiter", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  using _ = spyOn(quorum, "askArbiter").mockImplementation((parts, operation, masters, request, done) =>
    parts.peers.ask(sim.random.pick(masters), request, 3000, (response) =>
      operation.continue(() => done(entriesOf(response)[0])),
    ),
  );
  const confirmed: string[] = [];
  for (let round = 0; round < 20; round++)
    await Promise.all(
      cluster.servers.map(async (server, n) => {
        const word = `w${round}x${n}`;
        await sim.sleep(sim.random.unit() * 4);
        const request = round % 2 === 0 ? `FT.SYNUPDATE i group ${word}` : `FT.ALIASADD ${word} i`;
        if ((await attempt(server, request)) === "OK") confirmed.push(word);
      }),
    );
  const lists = await Promise.all(
    ["FT.SYNDUMP i", "FT.ALIASLIST i"].map((read) => run(cluster.servers[0]!, read)),
  );
  expect(confirmed.length).toBeGreaterThan(60);
  expect(confirmed.filter((word) => !lists.flat().includes(word))).toEqual([]);
});
