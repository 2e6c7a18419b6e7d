// Tests which RDB version a master sends to each kind of replica, and which replicas it refuses.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const EXPIRE_FIELD = "HEXPIRE h 1000 FIELDS 1 f";
const UNIDENTIFIED = "capa psync2";
const REDIS_8 = "capa rdb-channel-repl";
const VALKEY_8 = "version 8.0.1";
const VALKEY_9 = "version 9.1.0";
const SLOTMESH = "capa slotmesh-aliases capa slotmesh-rdb-14 version 9.0.0";

function run(node: Node, ...requests: string[]): Node {
  for (const request of requests) expect(new Peer(node).ask(...request.split(" "))).not.toStartWith("-");
  return node;
}

const masterAfter = (...requests: string[]): Node =>
  run(bareNode(scope, { save: "", "repl-diskless-sync-delay": "0" }), "HSET h f v", ...requests);

function requestSync(node: Node, announcement: string): Peer {
  const replica = new Peer(node);
  expect(replica.ask("REPLCONF", "listening-port", 7001, "capa", "eof", ...announcement.split(" "))).toBe(
    "+OK\r\n",
  );
  replica.submit("PSYNC", "?", -1);
  return replica;
}

async function headerOf(replica: Peer): Promise<string> {
  const transfer = /\$EOF:(.{40})\r\n(.{9}).*\1/s;
  await eventually(() => transfer.test(replica.peek()), "an RDB");
  return transfer.exec(replica.peek())![2]!;
}

const headersFor = (node: Node, ...announcements: string[]): Promise<string[]> =>
  Promise.all(announcements.map((each) => headerOf(requestSync(node, each))));

test("every replica gets version 10 while the data fits", async () => {
  const headers = await headersFor(masterAfter(), UNIDENTIFIED, REDIS_8, VALKEY_8, VALKEY_9, SLOTMESH);
  expect(new Set(headers)).toEqual(new Set(["REDIS0010"]));
});

test("replicas that ask at the same time each get expiring fields in their own dialect", async () => {
  expect(await headersFor(masterAfter(EXPIRE_FIELD), VALKEY_9, UNIDENTIFIED, SLOTMESH, VALKEY_9)).toEqual([
    "VALKEY080",
    "REDIS0012",
    "REDIS0012",
    "VALKEY080",
  ]);
});

test("rdb-dialect applies only to clients that do not identify themselves", async () => {
  const node = masterAfter(EXPIRE_FIELD, "CONFIG SET rdb-dialect valkey");
  expect(await headersFor(node, "rdb-only 1", REDIS_8)).toEqual(["VALKEY080", "REDIS0012"]);
});

test("an expiry that is set during the transfer is not in the RDB", async () => {
  const node = masterAfter();
  const replica = requestSync(node, VALKEY_9);
  run(node, EXPIRE_FIELD);
  expect(await headerOf(replica)).toBe("REDIS0010");
  expect(replica.peek()).toContain("\x10\x01h");
});

test.each([VALKEY_8])("a replica with '%s' is refused while a field has an expiry", async (announcement) => {
  const node = masterAfter(EXPIRE_FIELD);
  expect(requestSync(node, announcement).peek()).toStartWith(
    "-NOMASTERLINK Can't SYNC: the data has expiring hash fields",
  );
  expect(new Peer(node).ask("INFO", "stats")).toContain("sync_full:0");
  expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain(
    "Refusing a full sync with replica 127.0.0.1:7001",
  );
  expect(await headersFor(run(node, "DEL h"), announcement)).toEqual(["REDIS0010"]);
});

test.each(["capa slotmesh-rdb-14 capa slotmesh-json-bloom", "capa slotmesh:0"])(
  "a replica below protocol level 1 is refused: %s",
  (announcement) => {
    const node = masterAfter();
    expect(requestSync(node, announcement).peek()).toMatch(/^-NOMASTERLINK .* too old for a rolling upgrade/);
    expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain(
      "Refusing replica 127.0.0.1:7001",
    );
  },
);

test("the master announces its protocol level to a replica that announces one", () => {
  expect(new Peer(masterAfter()).ask("REPLCONF", "capa", "slotmesh-level:9")).toBe(
    "+OK slotmesh-level:2\r\n",
  );
});

test("a waiting replica is closed if the data stops fitting its version", async () => {
  const node = masterAfter("CONFIG SET repl-diskless-sync-delay 1000");
  const replica = requestSync(node, VALKEY_8);
  run(node, EXPIRE_FIELD, "CONFIG SET repl-diskless-sync-delay 0");
  expect(await headersFor(node, VALKEY_9)).toEqual(["VALKEY080"]);
  expect(replica.isClosed).toBe(true);
});

test("an unidentified replica must wait after a newer RDB that it did not acknowledge", async () => {
  const node = masterAfter(EXPIRE_FIELD);
  for (const acknowledges of [true, false]) {
    const replica = requestSync(node, UNIDENTIFIED);
    await headerOf(replica);
    if (acknowledges) replica.submit("REPLCONF", "ACK", 0);
    replica.close();
  }
  expect(requestSync(node, UNIDENTIFIED).peek()).toContain("RDB version 12, which the replica did not load");
  expect(await headersFor(run(node, "DEL h"), UNIDENTIFIED)).toEqual(["REDIS0010"]);
});

test("version 14 goes only to replicas that may read it, and only once to one that fails", async () => {
  const node = masterAfter(
    "XADD s 1 f v",
    "XGROUP CREATE s g 0",
    "XREADGROUP GROUP g c STREAMS s >",
    "XNACK s g FAIL IDS 1 1",
  );
  expect(await headersFor(node, SLOTMESH, VALKEY_8, UNIDENTIFIED)).toEqual([
    "REDIS0014",
    "REDIS0011",
    "REDIS0010",
  ]);
  const replica = requestSync(node, REDIS_8);
  expect(await headerOf(replica)).toBe("REDIS0014");
  replica.close();
  expect(await headersFor(node, REDIS_8)).toEqual(["REDIS0010"]);
});

test("version 13 goes only to replicas that may read idempotent producers", async () => {
  const node = masterAfter("XADD s IDMP p i * f v");
  expect(await headersFor(node, SLOTMESH, REDIS_8, VALKEY_8, UNIDENTIFIED)).toEqual([
    "REDIS0013",
    "REDIS0013",
    "REDIS0011",
    "REDIS0010",
  ]);
});
