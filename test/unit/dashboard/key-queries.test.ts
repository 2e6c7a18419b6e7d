// Tests scan cursors, and the key queries against scripted replies.
import { expect, test } from "bun:test";
import { OperatorError } from "../../../src/client/errors.ts";
import { describeClusterKey, describeStandaloneKey } from "../../../src/dashboard/keys/details.ts";
import { formatCursor, parseCursor } from "../../../src/dashboard/keys/scan-cursor.ts";
import { scanKeys } from "../../../src/dashboard/keys/scan.ts";
import { readSlowLog } from "../../../src/dashboard/keys/slow-log.ts";
import { fileScope } from "../../support/cleanup.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";

const scope = fileScope();

/** Starts a master that gives the same reply to every request. */
function startMaster(name: string, reply: () => string) {
  const target = startScriptedServer(scope, (chunk) =>
    `${reply()}\r\n`.repeat(chunk.split(/\*\d/).length - 1),
  );
  return { name, target, slots: [{ start: 0, end: 16383 }] };
}

const empty = startMaster("empty", () => "*2\r\n$1\r\n0\r\n*0");
const masters = Array.from({ length: 100 }, (_, i) => ({ ...empty, name: `${"host".repeat(50)}:${i}` }));

test("the cursor of 100 masters is short, and independent of their order", () => {
  const positions = new Map(masters.slice(1).map(({ name }, i) => [name, String(2n ** 64n - BigInt(i + 1))]));
  const cursor = formatCursor(masters, positions)!;
  expect(cursor.length).toBeLessThan(2200);
  expect(parseCursor(masters.toReversed(), cursor)).toEqual(positions);
  expect(() => parseCursor(masters.with(0, empty), cursor)).toThrow("the masters have changed");
});

test("an invalid cursor is rejected", async () => {
  const valid = formatCursor([empty], new Map([["empty", "9"]]))!;
  for (const cursor of ["", "0", `${valid}x`, `${valid}.1`, valid + "9".repeat(19)])
    await expect(scanKeys([empty], "*", cursor)).rejects.toBeInstanceOf(OperatorError);
});

test("a scan visits each of 100 masters once", async () => {
  let cursor: string | undefined;
  do ({ cursor } = await scanKeys(masters, "*", cursor));
  while (cursor !== undefined);
  expect(empty.target.acceptedCount).toBe(100);
});

test("a page ends even if nothing matches", async () => {
  const endless = startMaster("endless", () => "*2\r\n$1\r\n7\r\n*0");
  expect(await scanKeys([endless], "x")).toEqual({ items: [], failures: [], cursor: expect.any(String) });
  expect(endless.target.received.match(/SCAN/g)!.length).toBeLessThanOrEqual(21);
});

test("redirects are followed only to known masters, and not in a loop", async () => {
  const a = startMaster("a", (): string => `-MOVED 1 :${b.target.port}`);
  const b = startMaster("b", (): string => `-MOVED 1 :${a.target.port}`);
  expect((await describeClusterKey([a], "k")).failures).toMatchObject([{ node: "a" }]);
  expect(b.target.acceptedCount).toBe(0);
  expect((await describeClusterKey([a, b], "k")).failures).toMatchObject([{ node: "b" }]);
});

test("an unassigned slot is reported", async () => {
  const { failures } = await describeClusterKey([], "foo");
  expect(failures).toEqual([{ node: "cluster", reason: "no master serves slot 12182" }]);
});

test("an unknown type gets a notice, and the first master with the key is its owner", async () => {
  const nodes = ["none", "array", "string"].map((type, i) => startMaster(`m${i}`, () => `+${type}`));
  expect(await describeStandaloneKey(nodes, "k")).toMatchObject({
    owner: "m1",
    value: { type: "array", rows: [], notice: "This type has no preview." },
  });
});

test("slow logs are merged newest first", async () => {
  const nodes = [1, 3, 2].map((at) =>
    startMaster(`n${at}`, () => `*1\r\n*4\r\n:0\r\n:${at}\r\n:5\r\n*1\r\n+PING`),
  );
  expect((await readSlowLog(nodes)).items.map(({ atMs }) => atMs)).toEqual([3000, 2000, 1000]);
});

test("a failure omits the password that a server without AUTH quotes", async () => {
  const { target } = startMaster(
    "a",
    () => "-ERR unknown command 'AUTH', with args beginning with: 'hunter2' ",
  );
  const { failures } = await readSlowLog([{ name: "a", target: { ...target, password: "hunter2" } }]);
  expect(failures).toEqual([{ node: "a", reason: "ERR unknown command 'AUTH'" }]);
});
