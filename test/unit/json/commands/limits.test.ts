// The limits of JSON commands, each from both sides, and requests whose work must not be quadratic.
import "../../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../../assembly/abi.ts";
import { JsonEngine, nested, objectOf, repeated, wordsOf } from "../../../support/json/command-cases.ts";
import { longTest } from "../../../support/repetitions.ts";

const engine = new JsonEngine();
const TOO_MUCH = "-ERR the command would process more than the limit of 512 MiB";

const send = (request: string) => engine.call(...wordsOf(request));

// Each request puts its value inside two containers.
test.each([
  "SET k $.o.x @",
  "SET k $.*.y @",
  "MSET k $.n 1 k $.o.x @",
  'MERGE k $.o {"x":@}',
  "ARRAPPEND k $.a 1 @",
  "ARRINSERT k $.a 0 @",
])("%s nests at most 127 containers", (request) => {
  const document = '{"o":{"y":0},"a":[]}';
  engine.store(document);
  expect(send(request.replace("@", nested(126)))).toBe("-ERR recursion limit exceeded");
  expect(engine.stored()).toBe(document);
  engine.must(...wordsOf(request.replace("@", nested(125))));
  expect(engine.stored()).toContain(nested(125));
});

test("MERGE counts the objects that it creates", () => {
  engine.store(nested(126, "0"));
  const path = `$${"[0]".repeat(126)}`;
  expect(send(`MERGE k ${path} {"a":{}}`)).toBe("-ERR recursion limit exceeded");
  expect(send(`MERGE k ${path} {"a":1}`)).toBe("OK");
});

longTest("a document has at most 96 MiB of text", () => {
  const large = new JsonEngine();
  const request = (count: number) => ["JSON.SET", "k", `$[:${count}]`, `"${"x".repeat(2 ** 14 - 3)}"`];
  const document = repeated("0", 6144);
  large.store(document);
  expect(large.call(...request(6144))).toBe("-ERR the JSON document would exceed the limit of 96 MiB");
  expect(large.stored()).toBe(document);
  expect(large.call(...request(6144 - 1))).toBe("OK");
});

test("a command processes at most 512 MiB, unless it is replayed", () => {
  // Each match looks up a key of 16 KiB, and copies nothing.
  const merging = (count: number) =>
    `MERGE k $${repeated("0", count)}[0,0] {"${"k".repeat(2 ** 14 - 16)}":null}`;
  engine.store("[[{}]]");
  expect(send(merging(2 ** 14 - 1))).toBe("OK");
  expect(send(merging(2 ** 14 + 1))).toBe(TOO_MUCH);
  expect(engine.memory.withExpired(EXPIRED_ALIVE, () => send(merging(2 ** 14 + 1)))).toBe("OK");
});

test("the limits cover reads of the same value", () => {
  engine.store(`[["${"x".repeat(30_000)}"]]`);
  const path = `$${repeated("0", 20_000)}`;
  expect(send(`DEBUG MEMORY k ${path}`)).toBe(TOO_MUCH);
  expect(send(`ARRINDEX k ${path} "y${"x".repeat(29_999)}"`)).toStartWith(
    "-ERR JSON path evaluation exceeds",
  );
});

test("the depth of a write's matches counts as steps", () => {
  engine.store(nested(126, "0"));
  const path = `$${"[0]".repeat(124)}${repeated("0", 450).repeat(2)}`;
  expect(send(`NUMINCRBY k ${path} 1`)).toStartWith("-ERR JSON path evaluation exceeds");
});

// Quadratic work would exceed the limit of 512 MiB.
test("many items of one array are changed in linear work", () => {
  engine.store("[]");
  for (let i = 0; i < 4; i++) send(`ARRAPPEND k $ ${Array(10_000).fill(0).join(" ")}`);
  expect(send("NUMINCRBY k [*] 18446744073709551615")).toBe("18446744073709551615");
  expect(send("DEL k $[::2]")).toBe(20_000);
  expect(engine.stored()).toBe(repeated("18446744073709551615", 20_000));
});

test("a large object keeps its index through merges and deletions", () => {
  engine.store("{}");
  send(`MERGE k $ ${objectOf(3000, "1")}`);
  send(`MERGE k $ ${objectOf(1000, "null")}`);
  send(`MERGE k $ ${objectOf(2000, "2")}`);
  expect(send("DEL k $[?@==1]")).toBe(1000);
  expect(JSON.parse(engine.stored() as string)).toEqual(JSON.parse(objectOf(2000, "2")));
  expect(send("GET k $['m0','m1999','m2000']")).toBe("[2,2]");
});
