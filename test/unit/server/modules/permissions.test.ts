// Tests ACL rules with JSON documents and Bloom filters: categories, key patterns, and how the rules are saved.
import { expect, test } from "bun:test";
import { commandTable } from "../../../../src/commands/families.ts";
import { displayNameOf } from "../../../../src/commands/table.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { type LineClient, lineClient } from "../../../support/line-client.ts";
import { bareNode } from "../../../support/node.ts";

const node = bareNode(fileScope());
const admin = lineClient(node);
admin.must("JSON.SET mine $ [1]; JSON.SET other $ [2]");

function userWith(rules: string): LineClient {
  admin.must(`ACL SETUSER app reset on nopass ${rules}`);
  const client = lineClient(node);
  client.must("AUTH app x");
  return client;
}

const REQUESTS = ["JSON.GET mine", "JSON.SET mine $ [1]", "BF.EXISTS filter a", "BF.ADD filter a"];

test.each([
  ["+@json", ["JSON.GET", "JSON.SET"]],
  ["+@all -@bloom", ["JSON.GET", "JSON.SET"]],
  ["+@read", ["JSON.GET", "BF.EXISTS"]],
  ["+@write -json.set", ["BF.ADD"]],
  ["+@fast +@slow", []],
  ["+@string +@hash +@keyspace", []],
])("%s allows %j", (rules, allowed) => {
  const client = userWith(`~* ${rules}`);
  const passed = REQUESTS.filter((request) => !String(client.ask(request)).startsWith("-NOPERM"));
  expect(passed.map((request) => request.split(" ")[0])).toEqual(allowed);
});

test.each([
  "JSON.MGET mine other $",
  "JSON.MGET other mine $",
  "JSON.DEBUG MEMORY other",
  "JSON.MSET mine $ 1 other $ 1",
])("%s needs permission for every key, also in a script", (request) => {
  const client = userWith("~mine +@all");
  expect(client.ask(request)).toStartWith("-NOPERM");
  expect(client.ask(`EVAL "return redis.call(unpack(ARGV))" 0 ${request}`)).toContain(
    "No permissions to access a key",
  );
  client.must(request.replace("other", "mine"));
});

test("a path or a help request is not checked as a key", () => {
  userWith("~mine +@all").must("JSON.MGET mine .; JSON.DEBUG MEMORY mine $; JSON.DEBUG HELP");
});

test.each([
  ["%R~*", "write"],
  ["%W~*", "readonly"],
] as const)("%s denies every command with keys and the flag %s", (pattern, flag) => {
  admin.must(`ACL SETUSER app reset on nopass +@all ${pattern}`);
  const allowed = commandTable.rows.filter((row) => {
    const { flags, arity } = row.command;
    if (row.command.keys === undefined || !flags.includes("module") || !flags.includes(flag)) return false;
    // "1" is both a key and a valid `numkeys`.
    const args = " 1".repeat(arity > 0 ? arity - 1 : Math.max(3, -arity - 1));
    return admin.must(`ACL DRYRUN app ${displayNameOf(row)}${args}`) === "OK";
  });
  expect(allowed.map(displayNameOf)).toEqual([]);
});

test("a write whose path has a filter also needs read permission", () => {
  admin.must("ACL SETUSER app reset on nopass +@all %W~k ~mine");
  const isAllowed = (request: string): boolean => admin.must(`ACL DRYRUN app ${request}`) === "OK";
  const writes = commandTable.rows.filter(
    ({ group, command }) => group === "json" && command.flags.includes("write"),
  );
  const requestsWith = (keyAndPath: string): string[] =>
    writes.map(({ fullName, command: { arity } }) => {
      const valueCount = arity > 0 ? arity - 3 : Math.max(1, -arity - 3);
      return `${fullName} ${keyAndPath}${" 1".repeat(valueCount)}`;
    });
  expect(requestsWith("k $[?(@>1)]").filter(isAllowed)).toEqual([]);
  expect(requestsWith("mine $[?(@>1)]").filter(isAllowed)).toHaveLength(writes.length);
  expect(isAllowed("JSON.MSET mine $ 1 k $[?(@>1)] 1")).toBeFalse();
  for (const request of [`JSON.SET k $.a '"?"'`, `JSON.STRAPPEND k '"?"'`, "JSON.DEL k"])
    expect(isAllowed(request)).toBeTrue();
});

test("a rule for a subcommand of Valkey's JSON.DEBUG never allows more than it names", () => {
  const allowed = userWith("~* +json.debug|memory");
  allowed.must("JSON.DEBUG MEMORY mine");
  expect(allowed.ask("JSON.DEBUG HELP")).toStartWith("-NOPERM");
  expect(userWith("~* +@all -json.debug|memory").ask("JSON.DEBUG MEMORY mine")).toStartWith("-NOPERM");
});

test.each(["-@all +@read +@json -json.del", "+@all -@bloom -cf.add", "-@all +@read", "+@all -@write"])(
  "the rules %s are listed as written",
  (rules) => {
    userWith(rules);
    expect(admin.must("ACL GETUSER app")).toContain(rules);
  },
);
