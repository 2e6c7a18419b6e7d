// Compares COMMAND with Redis: the metadata of every command and subcommand, and the keys that COMMAND GETKEYS
// extracts. Valkey judges the commands that only Valkey has.
import { beforeAll, expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import type { Row } from "../../../src/commands/table.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { type Random, seeded } from "../../support/random.ts";
import { plain, type Plain, type Value } from "../../support/resp.ts";
import { factsOf } from "../harness/command-facts.ts";
import { judgedRows } from "../harness/judged-rows.ts";
import { useServerPair } from "../harness/server-pair.ts";

/** The flags and categories that only Redis has, with the commands that lack them here. */
const OMITTED: Readonly<Record<string, readonly string[]>> = {
  // A stored `+@blocking` would gain these commands.
  "@blocking": ["wait", "waitaof"],
  // Readiness checks rely on the LOADING error.
  loading: ["info", "myid", "nodes", "replicas", "shards", "slaves", "slots"].map(
    (name) => `cluster|${name}`,
  ),
};

/** The arguments and history entries from Valkey and from Redis 8.10, by their name or version. */
const ADDED: Readonly<Record<string, readonly string[]>> = {
  "cluster|setslot": ["timeout", "8.0.0"],
  geosearch: ["polygon"],
  geosearchstore: ["polygon"],
  xread: ["maxcount", "maxsize"],
  xreadgroup: ["maxcount", "maxsize"],
  zscan: ["noscores", "8.0.0"],
};

/** Commands that Redis lacks, or has with fewer forms. */
const OF_VALKEY = [
  "client|capa", "clusterscan", "cluster|cancelslotmigrations", "cluster|flushslot", "cluster|getslotmigrations",
  "cluster|migrateslots", "cluster|replicate", "commandlog", "commandlog|get", "commandlog|help", "commandlog|len",
  "commandlog|reset", "delifeq", "script|show",
]; // prettier-ignore
/** The commands of Redis 8.10, and slotmesh's own. Each server has its own protocol behind CLUSTER SYNCSLOTS. */
const UNJUDGED = [
  "blmovem",
  "lmovem",
  "sdiffcard",
  "sunioncard",
  "cluster|recover",
  "cluster|syncslots",
  "waitbucket",
];

const scope = fileScope();
const pair = useServerPair("alone");
let rows: Row[];

beforeAll(async () => {
  const shared = await judgedRows(pair.servers.theirs);
  rows = shared.filter(({ fullName }) => !OF_VALKEY.includes(fullName) && !UNJUDGED.includes(fullName));
});

const connectBoth = (protocol: 2 | 3): Promise<[theirs: Client, ours: Client]> =>
  Promise.all([pair.servers.theirs.connect({ protocol }), pair.servers.ours.connect({ protocol })]);

/** Returns the elements of an array, or the names and values of a map, as RESP2 would list them. */
const elementsOf = (value: Value): readonly Value[] =>
  value.kind === "map" ? value.pairs.flat() : "items" in value ? value.items : [];

/** Like `plain`, with the RESP type of every part. */
function typed(value: Value, childrenOf: (value: Value) => readonly Value[]): Plain {
  const isAggregate = value.kind === "map" || "items" in value;
  return [
    value.kind,
    ...(isAggregate ? childrenOf(value).map((child) => typed(child, childrenOf)) : [plain(value)]),
  ];
}

/** Returns a command's COMMAND INFO without the subcommands, which have their own rows. */
async function infoOf(client: Client, name: string, omitted: readonly string[] = []): Promise<Plain[]> {
  const { value } = await client.reply("COMMAND", "INFO", name);
  const kept = (list: Value) => elementsOf(list).filter((item) => !omitted.includes(String(plain(item))));
  const fields = elementsOf(elementsOf(factsOf(value))[0]!);
  expect(fields, name).toHaveLength(10);
  return [...fields.slice(0, -1).map((field) => typed(field, kept)), fields.at(-1)!.kind];
}

/** Returns a command's COMMAND DOCS without the subcommands, the summaries of arguments, and the `added` entries. */
async function docsOf(client: Client, name: string, added: readonly string[] = []): Promise<Plain> {
  const isAdded = (entry: Value): boolean => {
    const [first, second] = elementsOf(entry).map(plain);
    return added.includes(String(first === "name" ? second : first));
  };
  const kept = (list: Value): Value[] => {
    const elements = elementsOf(list);
    const isArgument = elements.length > 0 && plain(elements[0]!) === "name";
    const isDropped = (at: number): boolean => {
      const [field, content] = [elements[at], elements[at + 1]];
      if (field === undefined || content === undefined || at % 2 === 1) return false;
      if (plain(field) === "history") return elementsOf(content).every(isAdded);
      return plain(field) === (isArgument ? "summary" : "subcommands");
    };
    return elements.filter((element, at) => !isDropped(at) && !isDropped(at - 1) && !isAdded(element));
  };
  return typed(factsOf((await client.reply("COMMAND", "DOCS", name)).value), kept);
}

test.each([2, 3] as const)("COMMAND INFO is the same for every command, in RESP%d", async (protocol) => {
  const [theirs, ours] = await connectBoth(protocol);
  for (const { fullName } of rows) {
    const omitted = Object.keys(OMITTED).filter((word) => OMITTED[word]!.includes(fullName));
    expect(await infoOf(ours, fullName), fullName).toEqual(await infoOf(theirs, fullName, omitted));
  }
});

test.each([2, 3] as const)(
  "COMMAND DOCS has the same facts for every command, in RESP%d",
  async (protocol) => {
    const [theirs, ours] = await connectBoth(protocol);
    for (const { fullName } of rows)
      expect(await docsOf(ours, fullName, ADDED[fullName]), fullName).toEqual(await docsOf(theirs, fullName));
  },
);

const namesOf = async (client: Client, ...filter: string[]): Promise<string[]> =>
  ((await client.must("COMMAND", "LIST", ...filter)) as string[])
    .map((name) => name.toLowerCase())
    .toSorted();

test("slotmesh has all commands of Redis except those for arrays", async () => {
  const [theirs, ours] = await connectBoth(2);
  const [theirNames, ourNames] = [new Set(await namesOf(theirs)), new Set(await namesOf(ours))];
  expect([...theirNames.difference(ourNames)]).toEqual(await namesOf(theirs, "FILTERBY", "ACLCAT", "array"));
  const isOfModule = (name: string): boolean => commandTable.named(name)!.command.flags.includes("module");
  const extra = [...ourNames.difference(theirNames)].filter((name) => !isOfModule(name));
  expect(extra).toEqual([...OF_VALKEY, ...UNJUDGED].filter((name) => !theirNames.has(name)).toSorted());
  expect(await ours.ask("COMMAND", "COUNT")).toBe([...ourNames].filter((name) => !name.includes("|")).length);
});

test.each([
  "filterby aclcat READ",
  "FILTERBY ACLCAT dangerous",
  "FILTERBY ACLCAT @read",
  "FILTERBY MODULE x",
  "FILTERBY PATTERN GE?*",
  "FILTERBY PATTERN config|*",
  "FILTERBY PATTERN [x-z]*",
])("COMMAND LIST %s selects the same commands", async (filter) => {
  const judged = new Set(rows.map(({ fullName }) => fullName));
  const lists = await Promise.all(
    (await connectBoth(2)).map((client) => namesOf(client, ...filter.split(" "))),
  );
  const [theirs, ours] = lists.map((names) => names.filter((name) => judged.has(name)));
  expect(ours).toEqual(theirs!);
});

async function expectSameReplies(clients: readonly Client[], requests: readonly string[][]): Promise<void> {
  const [theirs, ours] = await Promise.all(clients.map((client) => client.pipeline(requests)));
  for (const [i, request] of requests.entries()) {
    const [expected, found] = [theirs![i]!, ours![i]!].map(({ value }) => typed(factsOf(value), elementsOf));
    expect(found, request.join(" ")).toEqual(expected!);
  }
}

const split = (lines: readonly string[]): string[][] => lines.map((line) => line.split(" "));

test.each([2, 3] as const)(
  "invalid and unusual requests get the same replies, in RESP%d",
  async (protocol) => {
    const lines = [
    "COUNT x", "LIST FILTERBY", "LIST FILTERBY nosuch x", "LIST FILTERBY ACLCAT read x", "LIST x", "nosuch", "HELP x",
    "INFO nosuch GET Config|Get config|nosuch get|", "DOCS nosuch GET Config|Get get", "GETKEYS",
  ]; // prettier-ignore
    await expectSameReplies(await connectBoth(protocol), split(lines.map((line) => `COMMAND ${line}`)));
  },
);

const REQUESTS = split([
  "get", "get a", "GET a b", "ping", "config", "config get x", "config nosuch x", "nosuch a", "client kill x", "set a",
  "set a b", "set a b get", "set a b ex 1 GeT", "mset a b c d", "mset a b c", "del a b c", "rename a b", "copy a b db 1",
  "lcs a b", "lcs a", "eval x 0", "eval x 2 a b c", "eval x 2 a", "eval x -1 a", "zunionstore d 2 a b weights 1 2",
  "zunionstore d 3 a b", "zinter 2 a b", "zinter 0 a", "zinter x a", "lmpop 1 a left", "blmpop 0 2 a b left",
  "xread count 1 streams a b 1 2", "xread streams a 1", "xread count 1 block 2", "xreadgroup group g c streams a b > >",
  "bitop and d a b", "object encoding a", "object help", "memory usage a samples 5", "spublish a b", "publish a b",
  "pfcount a b", "georadius a 1 2 3 m store b", "georadius a 1 2 3 m storedist b", "georadius a 1 2 3 m",
  "xgroup create a g 0", "restore a 0 x", "touch a b c", "smove a b c", "blpop a b 0", "lmove a b left right",
  "msetnx a 1 b 2", "sintercard 2 a b limit 1", "zrangestore a b 0 1", "fcall f 1 a x", "dbsize", "watch a b",
  "debug object a", "command getkeys get a", "ssubscribe a b", "sort_ro", "getex a persist", "exists a a a",
  "eval x -4294967294 a b", "eval x 4294967298 a b", "zinter -4294967295 a", "pfmerge a", "pfmerge a b c",
]); // prettier-ignore

const forKeys = (requests: readonly string[][]): string[][] =>
  ["GETKEYS", "GETKEYSANDFLAGS"].flatMap((form) => requests.map((words) => ["COMMAND", form, ...words]));

test.each([2, 3] as const)(
  "COMMAND GETKEYS finds the same keys in usual requests, in RESP%d",
  async (protocol) => expectSameReplies(await connectBoth(protocol), forKeys(REQUESTS)),
);

const WORDS = ["a", "b", "c", "1", "2", "3", "0", "-1", "FIELDS", "IFEQ", "EX", ""];

/** Returns requests whose lengths are around the command's arity. */
function randomRequests(random: Random, { fullName, command }: Row): string[][] {
  const name = fullName.split("|");
  return Array.from({ length: command.keys === undefined ? 2 : 30 }, () => {
    const length = Math.abs(command.arity) - name.length + random.between(-1, 4);
    return [...name, ...Array.from({ length }, () => random.pick(WORDS))];
  });
}

test("COMMAND GETKEYS finds the same keys in random requests for every command", () =>
  seeded(async (random) => {
    const leaves = rows.filter(({ subcommands }) => subcommands.length === 0);
    await expectSameReplies(
      await connectBoth(3),
      forKeys(leaves.flatMap((row) => randomRequests(random, row))),
    );
  }));

test.skipIf(!hasPeer("valkey"))("Valkey's commands have its COMMAND INFO and its keys", () =>
  seeded(async (random) => {
    const [theirs, ours] = [
      await (await startPeer(scope, "valkey")).connect(),
      await pair.servers.ours.connect(),
    ];
    for (const name of OF_VALKEY) {
      expect(await infoOf(ours, name), name).toEqual(await infoOf(theirs, name));
      const row = commandTable.named(name)!;
      if (row.command.keys !== undefined)
        await expectSameReplies([theirs, ours], forKeys(randomRequests(random, row)));
    }
  }),
);
