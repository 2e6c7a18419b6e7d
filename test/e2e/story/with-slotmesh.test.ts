// Stations 5 to 7 with slotmesh's own subcommands. The daemons run the npm package under Node. The tests run in order.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import type { NodeLine } from "../../support/cluster.ts";
import { ROOT } from "../../support/servers.ts";
import { canListDaemons, expectDaemons, NodeDirectories, SIX, START_TIMEOUT_MS } from "./directories.ts";
import { expectKeys, expectSixNodes, KEY_SLOT, runSlotmesh, untilHealthy, writeKeys } from "./steps.ts";

const scope = fileScope();
let nodes: NodeDirectories;

beforeAll(async () => {
  nodes = await NodeDirectories.start(scope, `${ROOT}dist/main.js`);
}, START_TIMEOUT_MS);

/** Returns the number of slots of each master, in ascending order. */
function slotCounts(lines: readonly NodeLine[]): number[] {
  const sizeOf = (range: string): number => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return last - first + 1;
  };
  return lines
    .filter(({ flags }) => flags.includes("master"))
    .map(({ slots }) => slots.reduce((sum, range) => sum + sizeOf(range), 0))
    .toSorted((a, b) => a - b);
}

test.skipIf(!canListDaemons)("5. ps shows six daemons", () => expectDaemons(nodes.ports(SIX)));

test("5. create forms three shards, and a node redirects a key to its owner", async () => {
  await runSlotmesh("create", ...SIX.map((name) => nodes.address(name)), "--replicas", 1);
  const lines = await untilHealthy(nodes.ports(SIX));
  const masters = ["0-5460", "5461-10922", "10923-16383"].map((range) =>
    lines.find(({ slots }) => slots.join() === range),
  );
  for (const master of masters) expect(lines.filter((line) => line.master === master!.id)).toHaveLength(1);
  await expectSixNodes(nodes.port(8001));
  const client = await Client.open(masters[0]!.port);
  scope.defer(() => client.close());
  expect(await client.ask("SET", "key", "value")).toBe(`-MOVED ${KEY_SLOT} 127.0.0.1:${masters[2]!.port}`);
  await writeKeys(nodes.port(8001));
});

test("6. add-node gives 8007 a quarter of the slots, and makes 8008 its replica", async () => {
  await nodes.startCopy(8007);
  await runSlotmesh("add-node", nodes.address(8007), "--port", nodes.port(8006));
  await untilHealthy(nodes.ports([...SIX, 8007]));
  await nodes.startCopy(8008);
  await runSlotmesh(
    "add-node",
    nodes.address(8008),
    "--port",
    nodes.port(8001),
    "--replica-of",
    nodes.address(8007),
  );
  const lines = await untilHealthy(nodes.ports([...SIX, 8007, 8008]));
  expect(slotCounts(lines)).toEqual([4096, 4096, 4096, 4096]);
  const [master, replica] = nodes
    .ports([8007, 8008])
    .map((port) => lines.find((line) => line.port === port)!);
  expect(replica!.master).toBe(master!.id);
  await expectKeys(nodes.port(8007));
});

test("7. drain removes 8008 and 8007, and the six nodes have every key", async () => {
  await runSlotmesh("drain", nodes.address(8008), "--port", nodes.port(8001));
  await untilHealthy(nodes.ports([...SIX, 8007]));
  await runSlotmesh("drain", nodes.address(8007), "--port", nodes.port(8001));
  expect(slotCounts(await untilHealthy(nodes.ports(SIX)))).toEqual([5461, 5461, 5462]);
  await expectSixNodes(nodes.port(8001));
  await expectKeys(nodes.port(8001));
});
