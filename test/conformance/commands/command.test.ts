// Compares COMMAND with redis-server: the metadata of every command and subcommand in slotmesh's command
// table, and the keys that COMMAND GETKEYS extracts.
import { beforeAll, expect, test } from "bun:test";
import type { Server } from "../../../src/commands/context.ts";
import { commandTable } from "../../../src/commands/families.ts";
import { notFound, wrongArity } from "../../../src/commands/refusal.ts";
import type { Handler } from "../../../src/commands/row.ts";
import { CommandTable, UNKNOWN } from "../../../src/commands/table.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { Reply } from "../../../src/resp/reply.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { redisFamilies } from "../../support/commands/redis-rows.ts";
import { plain, type Plain, ReplyReader, type Value } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";
import { TextArena, TextArgs } from "../../support/engine/text-args.ts";
import { factsOf } from "../harness/command-facts.ts";
import {
  exceedsRedis70Arity,
  isNewerThanRedis70,
  moduleRows,
  newerRows,
  ownRows,
  redis70Rows,
  WIDENED_COMMANDS,
} from "../harness/rows-by-version.ts";

const scope = fileScope();
let redis: Record<2 | 3, Client>;

beforeAll(async () => {
  const server = await startRedis(scope);
  redis = { 2: await server.connect(), 3: await server.connect({ protocol: 3 }) };
});

/**
 * Returns slotmesh's reply to a COMMAND request, by calling the command's handler directly without a server.
 */
function ask(table: CommandTable, protocol: 2 | 3, ...words: string[]): Value {
  const args = new TextArgs(words);
  const arena = new TextArena();
  const reply = new Reply(arena);
  reply.protocol = protocol;
  try {
    run(table, args, reply);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    reply.error(error);
  }
  const reader = new ReplyReader();
  reader.feed(arena.bytes.subarray(0, arena.end));
  const read = reader.next();
  expect(reader.rest.length).toBe(0);
  return read!.value;
}

function run(table: CommandTable, args: TextArgs, reply: Reply): void {
  let id = commandTable.lookup(args.bytes(0), 0, args.bytes(0).length);
  if (args.count > 1) id = commandTable.lookup(args.bytes(1), 0, args.bytes(1).length, id);
  if (id === UNKNOWN) throw notFound(commandTable, args);
  if (!commandTable.acceptsCount(id, args.count)) throw wrongArity(commandTable, id);
  const handler = commandTable.rows[id]!.command.run as unknown as (
    ...given: [{ server: Pick<Server, "clusterEnabled" | "table"> }, TextArgs, Reply]
  ) => ReturnType<Handler>;
  handler({ server: { clusterEnabled: false, table } }, args, reply);
}

/**
 * Normalizes a reply: reduces the prose to its facts, and sorts the subcommands, which redis-server returns in
 * hash table order. Sorting relies on the map and set types, which RESP2 lacks, so commands with subcommands
 * are compared only in RESP3.
 */
function comparable(value: Value): Plain {
  return inOrder(factsOf(value));
}

function inOrder(value: Value): Plain {
  if (value.kind === "map") {
    const pairs = value.pairs.map(([key, item]): readonly Plain[] => {
      const name = plain(key);
      const inner = inOrder(item);
      return [name, name === "subcommands" ? sorted(inner) : inner];
    });
    return ["map", ...pairs];
  }
  if (value.kind !== "array" && value.kind !== "set") return [value.kind, plain(value)];
  const { kind, items } = value;
  const parts = items.map(inOrder);
  return [kind, ...(items.length > 0 && items.every(isSubcommand) ? sorted(parts) : parts)];
}

function texts(value: Value): readonly string[] {
  const items = plain(value);
  if (!Array.isArray(items)) throw new Error("expected an array");
  return items.map(String);
}

function isSubcommand(value: Value): boolean {
  const name = value.kind === "array" ? value.items[0] : undefined;
  return name?.kind === "bulk" && name.bytes.includes("|");
}

function isText(value: Value | undefined, text: string): boolean {
  return value?.kind === "bulk" && value.bytes.toString() === text;
}

function sorted(items: Plain): readonly Plain[] {
  if (!Array.isArray(items)) throw new Error("expected an array");
  return items.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
}

async function expectSame(table: CommandTable, protocol: 2 | 3, ...words: string[]): Promise<void> {
  const { value } = await redis[protocol].reply(...words);
  expect(comparable(ask(table, protocol, ...words))).toEqual(comparable(value));
}

/** peers/command.test.ts compares the other commands with the peers. */
const sameArityRows = redis70Rows.filter(({ fullName }) => !WIDENED_COMMANDS.has(fullName));

test("COMMAND INFO and COMMAND DOCS match Redis for every command and subcommand that both servers have", async () => {
  for (const row of sameArityRows) {
    for (const protocol of row.subcommands.length > 0 ? ([3] as const) : ([2, 3] as const)) {
      for (const form of ["INFO", "DOCS"]) {
        const { value } = await redis[protocol].reply("COMMAND", form, row.fullName);
        const theirs = withSharedSubcommands(value);
        const described = ask(commandTable, protocol, "COMMAND", form, row.fullName);
        const ours = withoutAdditions(withSharedSubcommands(described));
        expect(comparable(ours), `${form} ${row.fullName}`).toEqual(comparable(theirs));
      }
    }
  }
});

test("slotmesh has all Redis commands", async () => {
  const theirs = new Set(texts((await redis[2].reply("COMMAND", "LIST")).value));
  const ours = new Set(texts(ask(commandTable, 2, "COMMAND", "LIST")));
  const missing = [...theirs].filter((name) => !ours.has(name));
  expect(missing).toEqual([]);
  const extra = [...ours].filter((name) => !theirs.has(name));
  expect(extra.toSorted()).toEqual(
    [...newerRows, ...moduleRows, ...ownRows].map(({ fullName }) => fullName).toSorted(),
  );
});

test("the command table can represent the metadata of every Redis command", async () => {
  const table = new CommandTable(await redisFamilies(redis[3]));
  expect(table.commands.length).toBe(Number(await redis[3].ask("COMMAND", "COUNT")));
  for (const protocol of [2, 3] as const) {
    for (const { fullName, subcommands } of table.rows) {
      if (protocol === 2 && subcommands.length > 0) continue;
      await expectSame(table, protocol, "COMMAND", "INFO", fullName);
      await expectSame(table, protocol, "COMMAND", "DOCS", fullName);
    }
  }
});

const lists = [
  ["COMMAND", "COUNT"],
  ["COMMAND", "COUNT", "x"],
  ["COMMAND", "LIST"],
  ["COMMAND", "LIST", "FILTERBY"],
  ["COMMAND", "LIST", "FILTERBY", "nosuch", "x"],
  ["COMMAND", "LIST", "FILTERBY", "ACLCAT", "read", "x"],
  ["COMMAND", "LIST", "filterby", "aclcat", "READ"],
  ["COMMAND", "LIST", "FILTERBY", "ACLCAT", "dangerous"],
  ["COMMAND", "LIST", "FILTERBY", "ACLCAT", "@read"],
  ["COMMAND", "LIST", "FILTERBY", "MODULE", "x"],
  ["COMMAND", "LIST", "FILTERBY", "PATTERN", "*"],
  ["COMMAND", "LIST", "FILTERBY", "PATTERN", "GE?*"],
  ["COMMAND", "LIST", "FILTERBY", "PATTERN", "config|*"],
  ["COMMAND", "LIST", "FILTERBY", "PATTERN", "[x-z]*"],
  ["COMMAND", "LIST", "x"],
  ["COMMAND", "INFO", "nosuch", "GET", "Config|Get", "config|nosuch", "get|"],
  ["COMMAND", "DOCS", "nosuch", "GET", "Config|Get", "get"],
  ["COMMAND", "nosuch"],
  ["COMMAND", "HELP", "x"],
] as const;

test("the other COMMAND subcommands reply as Redis does, given the same command table", async () => {
  const table = new CommandTable(await redisFamilies(redis[3]));
  for (const protocol of [2, 3] as const) {
    for (const words of lists) {
      const { value } = await redis[protocol].reply(...words);
      const ours = ask(table, protocol, ...words);
      expect(comparableSorted(ours, words), words.join(" ")).toEqual(comparableSorted(value, words));
    }
    const help = ask(table, protocol, "COMMAND", "HELP");
    const { value } = await redis[protocol].reply("COMMAND", "HELP");
    expect(help.kind).toBe(value.kind);
    expect(comparable(help)).toContainEqual(["simple", "GETKEYS <full-command>"]);
  }
});

/**
 * Normalizes a reply, and sorts it if it is from COMMAND LIST, which redis-server returns in hash table
 * order.
 */
function comparableSorted(value: Value, words: readonly string[]): Plain {
  const tree = comparable(value);
  if (words[1] !== "LIST" || value.kind !== "array") return tree;
  return sorted(tree);
}

const requests = [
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
  "eval x -4294967294 a b", "eval x 4294967298 a b", "zinter -4294967295 a",
].map((line) => line.split(" ")); // prettier-ignore

async function expectSameKeys(table: CommandTable, request: readonly string[]): Promise<void> {
  for (const protocol of [2, 3] as const) {
    for (const form of ["GETKEYS", "GETKEYSANDFLAGS"]) {
      const words = ["COMMAND", form, ...request];
      const { value } = await redis[protocol].reply(...words);
      expect(comparable(ask(table, protocol, ...words)), words.join(" ")).toEqual(comparable(value));
    }
  }
}

test("Redis's key specs extract the same keys in slotmesh as in Redis", async () => {
  const table = new CommandTable(await redisFamilies(redis[3]));
  for (const request of requests) {
    const keys = table.named(request[0] ?? "")?.command.keys ?? [];
    if (keys.some(({ flags }) => flags.includes("variable_flags"))) continue; // needs a command-specific key function
    await expectSameKeys(table, request);
  }
});

test("COMMAND GETKEYS returns the same keys as Redis for every slotmesh command", async () => {
  for (const request of requests) {
    if (commandTable.named(request[0] ?? "") !== undefined) await expectSameKeys(commandTable, request);
  }
  for (const { fullName, command, subcommands } of redis70Rows) {
    if (subcommands.length > 0) continue;
    const shortest = Math.max(Math.abs(command.arity), 2);
    for (let count = shortest - 1; count < shortest + 4; count++) {
      const name = fullName.split("|");
      const rest = Array.from({ length: count - name.length }, (_, i) => (i % 3 === 1 ? "2" : `k${i}`));
      const request = [...name, ...rest];
      if (!exceedsRedis70Arity(request)) await expectSameKeys(commandTable, request);
    }
  }
});

const redis70Names = new Set(sameArityRows.map(({ fullName }) => fullName));

/** Returns a command description with only the subcommands that both slotmesh and Redis 7.0 have alike. */
function withSharedSubcommands(value: Value): Value {
  const isShared = (name: Value | undefined): boolean =>
    name?.kind !== "bulk" || !name.bytes.includes("|") || redis70Names.has(name.bytes.toString());
  if (value.kind === "map") {
    const pairs = value.pairs.filter(([key]) => isShared(key));
    return { kind: "map", pairs: pairs.map(([key, item]) => [key, withSharedSubcommands(item)]) };
  }
  if (value.kind !== "array" && value.kind !== "set") return value;
  const items = value.items.filter((item) => !("items" in item) || isShared(item.items[0]));
  return { kind: value.kind, items: items.map((item) => withSharedSubcommands(item)) };
}

/** Returns the elements of an array, or the names and values of a map, as RESP2 would list them. */
function elementsOf(value: Value): readonly Value[] {
  if (value.kind === "map") return value.pairs.flat();
  return "items" in value ? value.items : [];
}

/** Returns true for an argument or a history entry of COMMAND DOCS that is newer than Redis 7.0. */
function isAddition(entry: Value): boolean {
  const elements = elementsOf(entry);
  // An argument has its version after "since". A history entry starts with its version.
  const version = elements[elements.findIndex((element) => isText(element, "since")) + 1]!;
  return isNewerThanRedis70(String(plain(version)));
}

/** Removes the newer arguments and history entries from a command description, at every level. */
function withoutAdditions(value: Value): Value {
  if (value.kind !== "map" && value.kind !== "array") return value;
  const items: Value[] = [];
  for (const element of elementsOf(value)) {
    if ("items" in element && ["arguments", "history"].some((name) => isText(items.at(-1), name))) {
      const kept = element.items.filter((entry) => !isAddition(entry));
      if (kept.length === 0) items.pop();
      else items.push({ ...element, items: kept.map(withoutAdditions) });
    } else items.push(withoutAdditions(element));
  }
  if (value.kind === "array") return { kind: "array", items };
  return {
    kind: "map",
    pairs: items.flatMap((name, i) => (i % 2 === 0 ? [[name, items[i + 1]!] as const] : [])),
  };
}
