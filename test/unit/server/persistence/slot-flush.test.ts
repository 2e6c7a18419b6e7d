// Tests CLUSTER FLUSHSLOT of a slot that needs a preparation: what the log, snapshots and other clients get.
import { expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { readLog, replay, repliesOf, run, untilOutput } from "../../../support/deferred.ts";
import { eventually } from "../../../support/eventually.ts";
import { slotOf } from "../../../support/load/slots.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import type { Plain } from "../../../support/resp.ts";

const scope = fileScope();
const KEYS = 600;
const FLUSH = ["CLUSTER", "FLUSHSLOT", slotOf("t")] as const;

interface Bench {
  readonly node: Node;
  readonly client: Peer;
  readonly other: Peer;
  readonly takeLog: () => Buffer;
}

/** A solo node with `KEYS` keys in the slot, and one key in another slot. */
function bench(directives: Readonly<Record<string, string>> = {}): Bench {
  const node = bareNode(scope, { "cluster-enabled": "yes", ...directives });
  loadDump(node);
  node.cluster!.start(false);
  const [client, other] = [new Peer(node), new Peer(node)];
  const takeLog = readLog(node);
  for (let i = 0; i < KEYS; i++) client.must("SET", `{t}${i}`, i);
  client.must("SET", "kept", 1);
  return { node, client, other, takeLog };
}

async function keysAfterReplay(records: Buffer): Promise<Plain> {
  const replica = bareNode(scope);
  await replay(replica, records);
  return run(new Peer(replica), "KEYS *");
}

test("the keys stay until the last step, which logs one transaction that includes new keys", async () => {
  const { client, other, takeLog } = bench();
  const logged = [takeLog()];
  client.submit(...FLUSH);
  const { output, iterations } = await untilOutput(client, (i) => {
    expect(other.must("EXISTS", "{t}0", `{t}${KEYS - 1}`)).toBe(":2\r\n");
    other.must("XGROUP", "CREATE", `{t}new${i}`, "g", 0, "MKSTREAM");
    logged.push(takeLog());
  });
  expect([output, iterations > 20]).toEqual(["+OK\r\n", true]);
  const last = takeLog();
  expect((repliesOf(last.toString("latin1")) as Plain[][]).map(([name]) => name).join(" ")).toMatch(
    /^MULTI (DEL )+EXEC$/,
  );
  expect(await run(other, "KEYS *")).toEqual(["kept"]);
  expect(await keysAfterReplay(Buffer.concat([...logged, last]))).toEqual(["kept"]);
});

test("writers cannot outpace the preparation", async () => {
  const { client, other, takeLog } = bench();
  client.submit(...FLUSH);
  await untilOutput(client, (i) => {
    expect(i).toBeLessThan(20);
    other.must("MSET", ...Array.from({ length: 200 }, (_, n) => [`{t}new${i}.${n}`, n]).flat());
  });
  expect(await keysAfterReplay(takeLog())).toEqual(["kept"]);
});

test("the preparation is abandoned if too many bytes of keys are added between two steps", async () => {
  const { client, other, takeLog } = bench();
  client.submit(...FLUSH);
  for (let i = 0; i < 17; i++) other.must("SET", `{t}${i}`.padEnd(1 << 20, "x"), i);
  expect((await untilOutput(client)).iterations).toBe(1);
  expect(await keysAfterReplay(takeLog())).toEqual(["kept"]);
});

test("a search neither returns nor counts a flushed document", async () => {
  const { client, other } = bench({ "search-timeout": "0" });
  const SEARCH = "FT.SEARCH i * NOCONTENT SORTBY n";
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 50; i++) client.must("HSET", `d:{t}${i}`, "n", i);
    expect(await run(other, `${SEARCH} LIMIT 0 0`)).toEqual([51]);
  };
  expect(await run(client, "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC")).toBe("OK");
  client.must("HSET", "d:kept", "n", 100);
  await fill();
  expect(await run(client, FLUSH.join(" "))).toBe("OK");
  expect([await run(other, `${SEARCH} LIMIT 0 0`), await run(other, SEARCH)]).toEqual([[1], [1, "d:kept"]]);
  await fill();
  client.mustChunk(`MULTI\r\n${FLUSH.join(" ")}\r\nHSET d:{t}7 n 200\r\n${SEARCH}\r\n`);
  expect(await run(client, "EXEC")).toEqual(["OK", 1, [2, "d:kept", "d:{t}7"]]);
});

test("the log has every key if SWAPDB replaces the slot between the steps", async () => {
  const { client, other, takeLog } = bench();
  other.must("SELECT", 1);
  for (let i = 0; i < KEYS / 2; i++) other.must("SET", `{t}other${i}`, i);
  other.must("SET", "kept", 1);
  client.submit(...FLUSH);
  await untilOutput(client, (i) => i === 20 && other.must("SWAPDB", 0, 1));
  expect(await keysAfterReplay(takeLog())).toEqual(["kept"]);
});

test.each([
  ["a transaction", "MULTI\r\nSET {t}first 1\r\nCLUSTER FLUSHSLOT SLOT\r\nSET {t}0 again\r\n"],
  [
    "a transaction that flushes twice",
    "MULTI\r\nCLUSTER FLUSHSLOT SLOT\r\nSET {t}1 1\r\nCLUSTER FLUSHSLOT SLOT\r\nSET {t}0 again\r\n",
  ],
])("%s is prepared before EXEC", async (_, queued) => {
  const { client, takeLog } = bench();
  client.mustChunk(queued.replaceAll("SLOT\r", `${FLUSH[2]}\r`));
  client.submit("EXEC");
  expect((await untilOutput(client)).iterations).toBeGreaterThan(20);
  expect(((await keysAfterReplay(takeLog())) as string[]).toSorted()).toEqual(["kept", "{t}0"]);
});

test("clients that watch, cache or are blocked on a key are notified, and the slot is unlinked whole", async () => {
  const { node, client } = bench({ "notify-keyspace-events": "KA" });
  const [watcher, bystander, cacher, blocked] = [0, 1, 2, 3].map(() => new Peer(node));
  blocked!.must("XGROUP", "CREATE", "{t}stream", "g", 0, "MKSTREAM");
  blocked!.submit("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "{t}stream", ">");
  client.submit(...FLUSH);
  await untilOutput(client, (i) => {
    if (i !== 20) return;
    watcher!.mustChunk("WATCH {t}1\r\n");
    bystander!.mustChunk("WATCH kept {t}missing\r\n");
    cacher!.mustChunk("HELLO 3\r\nCLIENT TRACKING ON\r\nGET {t}2\r\nGET {t}missing\r\nGET kept\r\n");
  });
  expect(node.keys.reclaim.lazyFreePendingObjects).toBeGreaterThan(KEYS / 2);
  client.must("SET", "{t}1", 1);
  expect(watcher!.mustChunk("MULTI\r\nEXEC\r\n")).toBe("+OK\r\n*-1\r\n");
  expect(bystander!.mustChunk("MULTI\r\nEXEC\r\n")).toBe("+OK\r\n*0\r\n");
  expect(repliesOf(cacher!.takeOutput())).toEqual([["invalidate", ["{t}2"]]]);
  expect(blocked!.takeOutput()).toStartWith("-NOGROUP");
});

test.each([
  ["a subscriber", "SUBSCRIBE __keyevent@0__:del\r\n"],
  ["a client with BCAST tracking", "HELLO 3\r\nCLIENT TRACKING ON BCAST\r\n"],
])("%s receives every key", async (_, requests) => {
  const { client, other } = bench({ "notify-keyspace-events": "EA" });
  other.mustChunk(requests);
  expect(await run(client, FLUSH.join(" "))).toBe("OK");
  expect(new Set(other.takeOutput().match(/\{t\}\d+/g)).size).toBe(KEYS);
});

test("a snapshot that starts between the steps contains the whole slot", async () => {
  const { node, client, other } = bench();
  client.submit(...FLUSH);
  await untilOutput(client, (i) => i === 20 && other.must("BGSAVE"));
  await eventually(() => other.must("INFO", "persistence").includes("rdb_bgsave_in_progress:0"));
  const next = bareNode(scope);
  copyFileSync(node.persistence.path, `${next.directory}/dump.rdb`);
  loadDump(next);
  expect([next.keys.databases.size(0), node.keys.databases.size(0)]).toEqual([KEYS + 1, 1]);
});
