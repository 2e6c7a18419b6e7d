// Checks JSON documents, Bloom filters and search indexes in a solo node, a host's directory and a backup.
import { expect, test } from "bun:test";
import type { Scope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { YEAR_2100_MS } from "../dataset.ts";
import { type Release, restore, storedIdentity, storedPath } from "../stored.ts";
import { commandRunner, START_MS, startNode } from "../subject.ts";
import { hostPorts, startHost } from "../host.ts";

const DOCUMENT = {
  text: 'héllo "world"\n😀',
  numbers: [0, -7, 4_000_000_000_000, 1.5, -2.5e-7],
  nested: { empty: {}, none: [], flags: [true, false, null] },
};

/** More items than the first filter of `bloom:scaled` has room for. */
const BLOOM_ITEMS = Array.from({ length: 30 }, (_, i) => `item${i}`);

async function expectDataset(client: Client): Promise<void> {
  expect(await client.ask("DBSIZE")).toBe(7);
  expect(JSON.parse(await client.text("JSON.GET", "document"))).toEqual(DOCUMENT);
  expect(await client.ask("PEXPIRETIME", "document")).toBe(YEAR_2100_MS);

  const found = await client.ask("BF.MEXISTS", "bloom:scaled", "absent", ...BLOOM_ITEMS);
  expect(found).toEqual([0, ...BLOOM_ITEMS.map(() => 1)]);
  expect(await client.ask("BF.INFO", "bloom:scaled", "CAPACITY")).toEqual([50]);
  expect(await client.ask("BF.MEXISTS", "bloom:fixed", "a", "b", "absent")).toEqual([1, 1, 0]);
  expect(await client.ask("BF.INFO", "bloom:fixed", "EXPANSION")).toEqual([null]);

  expect(((await client.ask("FT._LIST")) as string[]).toSorted()).toEqual(["books", "places"]);
  // A search is rejected while its index is being built.
  const search = (index: string, query: string, ...options: (string | Uint8Array)[]): Promise<unknown> =>
    eventually(() => client.must("FT.SEARCH", index, query, ...options, "DIALECT", 2), START_MS);
  const books = {
    "@name:runs": [2, "book:2", "book:1"],
    "@name:how": [1, "book:2"],
    cluster: [0],
    "@genre:{theory}": [1, "book:2"],
    "@year:[-inf 2020]": [1, "book:1"],
    "@shop:[13.4 52.5 10 km]": [1, "book:1"],
  };
  for (const [query, reply] of Object.entries(books))
    expect(await search("books", query, "SORTBY", "year", "DESC", "NOCONTENT"), query).toEqual(reply);
  const nearest = ["PARAMS", "2", "q", new Uint8Array(8), "SORTBY", "d", "RETURN", "1", "d"];
  expect(await search("places", "(@kind:{park})=>[KNN 2 @v $q AS d]", ...nearest)).toEqual([
    2,
    "place:2",
    ["d", "1"],
    "place:1",
    ["d", "25"],
  ]);
}

/** Reads solo/, host/ and backup/. */
export function checkModules(scope: Scope, release: Release): void {
  const exits = commandRunner(scope);

  test.each(["no", "yes"])("a solo node loads all its databases with appendonly %s", async (appendonly) => {
    const port = await freePort();
    const dir = restore(scope, release, "solo", [port]);
    const server = await startNode(scope, ["server"], { appendonly }, { dir, port });
    const client = await server.connect();
    await expectDataset(client);
    await client.ok("SELECT", 1);
    expect(await client.ask("GET", "name")).toBe("one");
    await client.ok("SELECT", 15);
    expect(await client.ask("JSON.GET", "name")).toBe("15");
    await server.stop();
  });

  test("a host keeps its nodes, data and settings, and equals its backup", async () => {
    const ports = await hostPorts();
    const host = await startHost(scope, restore(scope, release, "host", ports.nodes), ports);
    for (const [i, port] of ports.nodes.entries()) {
      const { id } = storedIdentity(release, `host/node-${i + 1}/nodes.conf`);
      expect(await ask({ port }, "CLUSTER", "MYID")).toBe(id);
      expect(await ask({ port }, "CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
    }
    const proxy = await Client.open(ports.proxy);
    scope.defer(() => proxy.close());
    await expectDataset(proxy);
    await exits(0, `verify backup 127.0.0.1:${ports.nodes[0]}`, storedPath(release, ""));
    expect((await host.stop()).code).toBe(0);
  });

  test("a backup of two shards is restored into one server", async () => {
    const server = await startNode(scope, ["server"]);
    await exits(0, `restore backup 127.0.0.1:${server.port} --yes`, storedPath(release, ""));
    await expectDataset(await server.connect());
    await server.stop();
  });
}
