// Tests how the writer handles redirects, errors and silence, against fake nodes with scripted replies.
import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/base/byte-text.ts";
import type { ReplyValue } from "../../../src/resp/reply-reader.ts";
import { fileScope } from "../../support/cleanup.ts";
import { OK, ScriptedMasters } from "../../support/copy/scripted-masters.ts";
import { encoded, failureOf, keyOf, libraryOf } from "../../support/copy/source-keys.ts";
import { eventually } from "../../support/eventually.ts";
import { HANG_UP } from "../../support/migration/fake-target.ts";

const scope = fileScope();
const VALUE = bytesOf("v");
const TRYAGAIN = "-TRYAGAIN Multiple keys request during rehashing of slot\r\n";
const pushes = (...numbers: readonly number[]): string[] => numbers.map((number) => `RPUSH l ${number}`);

test("a new command waits for the redirected commands of its slot, and a new master gets the libraries", async () => {
  const masters = await ScriptedMasters.start(
    scope,
    (command) => (command.startsWith("FUNCTION") ? OK : undefined),
    () => OK,
  );
  const writer = await masters.openWriter();
  writer.library(libraryOf("lib", 1));
  const isAnswered = Promise.withResolvers();
  writer.send(0, 1, encoded(...pushes(1, 2)), 2);
  writer.send(0, 2, encoded("DEL other"), 1, isAnswered.resolve);
  writer.send(0, 1, encoded(...pushes(3)), 1);
  await eventually(() => masters.received[0]!.length === 5);
  const moved = masters.redirect("MOVED", 1);
  masters.nodes[0]!.write(OK + moved + OK);
  await isAnswered.promise;
  writer.send(0, 1, encoded(...pushes(4)), 1);
  masters.nodes[0]!.write(moved);
  // The first refused command asks the former owner again.
  await eventually(() => masters.received[0]!.length === 6);
  masters.nodes[0]!.write(moved);
  await writer.flushed();
  writer.send(0, 1, encoded(...pushes(5)), 1);
  await writer.confirm();
  expect(masters.received[0]!.slice(5)).toEqual(pushes(2));
  expect(masters.received[1]).toEqual([masters.received[0]![0]!, ...pushes(2, 3, 4, 5)]);
});

test("ASK redirects one request, a transaction as a whole, and replies keep their positions", async () => {
  const masters: ScriptedMasters = await ScriptedMasters.start(
    scope,
    (command) => {
      if (command === "EXEC") return "-EXECABORT Transaction discarded\r\n";
      return command.includes(" gone") ? masters.redirect("ASK", 1) : ":1\r\n";
    },
    (command) => (command === "EXEC" ? "*1\r\n:3\r\n" : ":2\r\n"),
  );
  const writer = await masters.openWriter();
  let replies: readonly ReplyValue[] = [];
  const commands = ["INCRBY gone 5", "INCRBY here 5", "MULTI", "INCR gone", "EXEC"];
  writer.send(0, 1, encoded(...commands), 5, (all) => (replies = all));
  await writer.flushed();
  expect(replies).toEqual([2, 1, 2, 2, [3]]);
  expect(masters.received[1]).toEqual(["ASKING", "INCRBY gone 5", "ASKING", "MULTI", "INCR gone", "EXEC"]);
});

test("TRYAGAIN is repeated until the command succeeds", async () => {
  let attempts = 0;
  const masters = await ScriptedMasters.start(scope, () => (++attempts < 6 ? TRYAGAIN : OK));
  const writer = await masters.openWriter();
  writer.send(0, 1, encoded("RENAME a b"), 1);
  await writer.flushed();
  expect(attempts).toBe(6);
});

test("a command that has overtaken a refused command for its key stops the writer", async () => {
  const masters = await ScriptedMasters.start(scope, (command) => (command === "SET a 1" ? OK : TRYAGAIN));
  const writer = await masters.openWriter();
  writer.send(0, 1, encoded("RENAME a b", "SET a 1"), 2);
  expect(await failureOf(writer.flushed())).toMatch(/applied SET a before an earlier command.*again/);
  expect(masters.received[0]).toEqual(["RENAME a b", "SET a 1"]);
});

test("a redirect to a promoted replica stops the writer before it writes there", async () => {
  const masters: ScriptedMasters = await ScriptedMasters.start(
    scope,
    () => masters.redirect("MOVED", 1),
    () => OK,
  );
  masters.makeReplica(1, 0);
  const writer = await masters.openWriter();
  masters.roles[1] = masters.roles[0]!;
  masters.makeReplica(0, 1);
  writer.string(keyOf("a"), VALUE);
  expect(await failureOf(writer.flushed())).toContain("A failover can lose acknowledged writes");
  expect(masters.received[1]).toEqual([]);
});

test.each([
  ["OOM command not allowed when used memory > 'maxmemory'.", "Raise its maxmemory"],
  ["LOADING Redis is loading the dataset in memory", "has restarted"],
  ["CLUSTERDOWN The cluster is down", "slotmesh doctor"],
  ["READONLY You can't write against a read only replica.", "has become a replica"],
  ["NOPERM No permissions to access a key", "Grant the user"],
  ["NOREPLICAS Not enough good replicas to write.", "enough replicas"],
  ["ERR DUMP payload version or checksum are wrong", "too old"],
  ["ERR unknown command 'HPEXPIREAT', with args beginning with: 'secret'", "Field expiries need"],
  ["ERR Protocol error: invalid bulk length", "proto-max-bulk-len"],
])("%s names the node, the key and a next step", async (error, step) => {
  const masters = await ScriptedMasters.start(scope, (command) =>
    command.includes("\n") ? `-${error}\r\n` : OK,
  );
  const writer = await masters.openWriter();
  for (const name of ["a", "b\n", "c"]) writer.string(keyOf(name), VALUE);
  const message = await failureOf(writer.flushed());
  expect(message).toStartWith(`127.0.0.1:${masters.nodes[0]!.port} rejected SET "b\\n": `);
  expect(message).toContain(step);
  expect(message).not.toContain("secret");
  expect(await failureOf(writer.ready())).toBe(message);
  expect(await failureOf(writer.failure)).toBe(message);
});

test("no write follows a SELECT that fails", async () => {
  const masters = await ScriptedMasters.start(scope, () => "-ERR DB index is out of range\r\n");
  const writer = await masters.openWriter();
  writer.string(keyOf("a", undefined, 3), VALUE);
  expect(await failureOf(writer.flushed())).toContain("--skip-db 3");
  await eventually(() => masters.nodes[0]!.sockets[0]!.destroyed);
  expect(masters.received[0]).toEqual(["SELECT 3"]);
});

test("a lost connection stops the writer", async () => {
  const writer = await (await ScriptedMasters.start(scope, () => HANG_UP)).openWriter();
  writer.string(keyOf("a"), VALUE);
  expect(await failureOf(writer.flushed())).toMatch(/lost the connection.*again/);
});

test("a silent master stops the writer", async () => {
  const masters = await ScriptedMasters.start(scope, () => undefined);
  // On a stalled machine, opening can time out too.
  const failure = masters.openWriter(1000).then((writer) => {
    writer.string(keyOf("a"), VALUE);
    return writer.flushed();
  });
  expect(await failureOf(failure)).toContain("has not answered for 1 s");
});

test("`ready` waits while megabytes are unanswered", async () => {
  const masters = await ScriptedMasters.start(scope, () => undefined);
  const writer = await masters.openWriter();
  const value = new Uint8Array(10_000);
  for (let i = 0; i < 400; i++) writer.string(keyOf(`k${i}`), value);
  let isReady = false;
  const ready = writer.ready().then(() => (isReady = true));
  await eventually(() => masters.received[0]!.length === 400);
  expect(isReady).toBe(false);
  masters.nodes[0]!.write(OK.repeat(400));
  await ready;
});

test.each([
  [-7_200_000, "SET"],
  [0, "UNLINK"],
])("the target's clock decides whether a key has expired (skew %d ms)", async (skewMs, name) => {
  const masters = await ScriptedMasters.start(scope, () => OK);
  masters.skewMs = skewMs;
  const writer = await masters.openWriter();
  writer.string(keyOf("a", Date.now() - 3_600_000), VALUE);
  await writer.flushed();
  expect(masters.received[0]![0]).toStartWith(`${name} a`);
  expect(writer.expiredKeys).toBe(name === "SET" ? 0 : 1);
});

test("each library is loaded once, and two versions of a library are refused", async () => {
  const masters = await ScriptedMasters.start(scope, () => OK);
  const writer = await masters.openWriter();
  writer.library(libraryOf("lib", 1));
  writer.library(libraryOf("lib", 1));
  expect(() => writer.library(libraryOf("lib", 2))).toThrow("different versions of the function library lib");
  await writer.flushed();
  expect(masters.received[0]).toHaveLength(1);
});
