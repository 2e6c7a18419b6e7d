// Follows a single server with PSYNC: the commands and faults for which a plain replay would be wrong.
import { beforeAll, beforeEach, expect, test } from "bun:test";
import type { Replicator } from "../../../../src/copy/follow/model.ts";
import { fileScope } from "../../../support/cleanup.ts";
import type { Client } from "../../../support/client.ts";
import { differences } from "../../../support/copy/compare.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../../support/copy/deployments.ts";
import { whileStalled, withReplicator } from "../../../support/copy/psync-follow.ts";
import { untilFieldsDeleted } from "../../../support/copy/random-writes.ts";
import { eventually } from "../../../support/eventually.ts";
import type { Argument } from "../../../support/resp.ts";

const scope = fileScope();
let source: TestDeployment;
let target: TestDeployment;
let client: Client;

beforeAll(async () => {
  [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope, { masters: 2 })]);
  client = await source.masters[0]!.connect();
});

beforeEach(async () => {
  await client.ok("SELECT", 0);
  await source.empty();
});

async function expectEqual(replicator: Replicator): Promise<void> {
  await replicator.catchUp();
  expect(await differences(source, target)).toEqual([]);
}

const run = (...lines: string[]): Promise<unknown> => client.mustAll(lines.map((line) => line.split(" ")));
const untilPassed = (atMs: number): Promise<true> => eventually(() => Date.now() > atMs, "the expiry");
const library = (name: string, answer: number): Argument[] => [
  ..."FUNCTION LOAD REPLACE".split(" "),
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${answer} end)`,
];

test("keeps keys and fields whose expiry was extended or removed before the lagging target expired them", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await whileStalled(target, async () => {
      // The source's clock is frozen during a transaction.
      await run(
        "MULTI",
        "SET persisted v PX 5",
        "PERSIST persisted",
        "RPUSH extended a",
        "PEXPIRE extended 5",
        "RPUSH extended b",
        "PEXPIRE extended 99000000",
        "HSET hash f 1 g 2",
        "HPEXPIRE hash 5 FIELDS 1 f",
        "HPERSIST hash FIELDS 1 f",
        "SET {r}1 v PX 5",
        "RENAME {r}1 {r}2",
        "PERSIST {r}2",
        "EXEC",
      );
      await untilPassed(Date.now() + 10);
    });
    await expectEqual(replicator);
    expect(await target.client.must("LLEN", "extended")).toBe(2);
  }));

test("does not resurrect a key that the source has expired but not yet deleted", async () => {
  const lazy = await startDeployment(scope, {
    product: "redis-7.0",
    flags: { "enable-debug-command": "yes" },
  });
  await lazy.onMasters("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await withReplicator(lazy, target, {}, async (replicator) => {
    await replicator.copied;
    await whileStalled(target, async () => {
      const script = "redis.call('SET', 'counter', 1, 'PX', 5) redis.call('INCR', 'counter')";
      await lazy.onMasters("EVAL", script, 0);
      await untilPassed(Date.now() + 10);
    });
    await replicator.catchUp();
    expect(await target.keyCount()).toBe(0);
  });
});

test("keeps keys and fields of the snapshot whose expiry was removed during the first copy", async () => {
  const atMs = Date.now() + 600;
  await run(`SET key v PXAT ${atMs}`, "HSET hash f 1 g 2", `HPEXPIREAT hash ${atMs} FIELDS 1 f`);
  const afterChunk = async (): Promise<void> => {
    await run("PERSIST key", "HPERSIST hash FIELDS 1 f");
    await untilPassed(atMs);
    // After a stall, HPERSIST has come too late.
    await untilFieldsDeleted(source.client, Buffer.from("hash"));
  };
  await withReplicator(source, target, { afterChunk }, expectEqual);
});

test("recopies a key after an error reply of the target", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await target.client.mustAll([
      ["SET", "{k}1", "other"],
      ["SET", "{k}3", "other"],
    ]);
    await run("SADD {k}1 a", "SUNIONSTORE {k}2 {k}1", "MULTI", "RPUSH {k}3 a", "INCR {k}4", "EXEC");
    await expectEqual(replicator);
  }));

test("replaces a key that only the target has when the source creates it, and never reads such a key", async () => {
  const names = ["counter", "setnx", "{t}renamed", "{t}copied"];
  const targetWrites = [
    ...names.map((name) => ["SET", name, 40]),
    ["RPUSH", "list", "old"],
    ["HSET", "hash", "old", 1],
    ["SADD", "{t}kept", "old"],
  ];
  await withReplicator(source, target, { targetWrites }, async (replicator) => {
    await replicator.catchUp();
    await run(
      "INCR counter",
      "SETNX setnx new",
      "RPUSH list new",
      "MULTI",
      "HSET hash a 1",
      "HSET hash b 2",
      "EXEC",
    );
    await run(
      "SET {t}a new",
      "COPY {t}a {t}copied",
      "SET {t}b new",
      "RENAMENX {t}b {t}renamed",
      "SADD {t}set new",
    );
    await replicator.catchUp();
    await run("SUNIONSTORE {t}set {t}set {t}kept");
    await replicator.catchUp();
    expect(await differences(source, target)).toEqual(['db0 "{t}kept" is unexpected']);

    await run("CONFIG RESETSTAT", "INCR counter", "RPUSH list newer");
    await replicator.catchUp();
    expect(await client.text("INFO", "commandstats")).not.toContain("cmdstat_dump");
    expect(await target.client.must("LRANGE", "list", 0, -1)).toEqual(["new", "newer"]);
  });
});

test("recopies a large value in pieces, and applies the writes during that read once", () =>
  withReplicator(source, target, { largeValueBytes: 1000 }, async (replicator) => {
    await replicator.catchUp();
    await client.must("RPUSH", "a", ...Array.from({ length: 2000 }, (_, i) => `element ${i}`));
    await run("CONFIG RESETSTAT", "RENAME a b");
    let isReading = true;
    const caughtUp = replicator.catchUp().finally(() => (isReading = false));
    await Promise.all([
      caughtUp,
      eventually(async () => (await run("LPUSH b first", "RPUSH b last"), !isReading)),
    ]);
    await replicator.catchUp();
    expect(await client.text("INFO", "commandstats")).toContain("cmdstat_lrange");
    await expectEqual(replicator);
  }));

test("copies the result of RESTORE and of SORT BY", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await run("RPUSH {s}list a b", "MSET w_a 2 w_b 1", "SORT {s}list BY w_* STORE {s}sorted");
    const { value } = await client.reply("DUMP", "{s}list");
    await client.ok("RESTORE", "restored", 99_000_000, (value as { bytes: Buffer }).bytes);
    await expectEqual(replicator);
  }));

test("applies changes of functions, and keeps the target's own libraries", async () => {
  await client.mustAll([library("changed", 1), library("deleted", 1)]);
  await withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await client.mustAll([library("changed", 2), library("added", 1), ["FUNCTION", "DELETE", "deleted"]]);
    await expectEqual(replicator);
    await target.onMasters(...library("own", 1));
    await run("FUNCTION FLUSH");
    await replicator.catchUp();
    expect(await differences(source, target)).toEqual(['library "own" is unexpected']);
  });
});

test("applies the selection and the database mapping to the stream", () => {
  const options = {
    match: Buffer.from("in*"),
    mappedDatabases: new Map([[1, 0]]),
    skippedDatabases: new Set([0]),
  };
  return withReplicator(source, target, options, async (replicator) => {
    await replicator.copied;
    await run("SET in:moved 0", "MOVE in:moved 1", "SET in:skipped 0", "FLUSHDB", "SELECT 1");
    await run("MSET in:left 1 out:1 2 out:2 3", "RENAME out:1 in:entered", "RENAME in:left out:3");
    await replicator.catchUp();
    expect((await target.onMasters("KEYS", "*")).flat().toSorted()).toEqual(["in:entered", "in:moved"]);
  });
});

test("refuses to merge two databases", () =>
  withReplicator(source, target, { mappedDatabases: new Map([[1, 0]]) }, async (replicator) => {
    await replicator.copied;
    await run("SET a 1", "SELECT 1", "SET b 1");
    await expect(replicator.catchUp()).rejects.toThrow("cannot merge the source's databases 0 and 1");
  }));

test("stops at FLUSHALL, and leaves the target's keys", async () => {
  await run("SET a 1");
  await withReplicator(source, target, {}, async (replicator) => {
    await replicator.catchUp();
    await run("FLUSHALL");
    await expect(replicator.failure).rejects.toThrow("ran FLUSHALL, which import does not repeat");
    expect(await target.keyCount()).toBe(1);
  });
});

test("reports the lag, and counts neither messages nor expiries as writes", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.catchUp();
    await whileStalled(target, async () => {
      await run("SET a 1 PX 5");
      expect((await replicator.lag()).behind).toBeGreaterThan(0);
      await eventually(async () => (await client.must("EXISTS", "a")) === 0);
    });
    await run("PUBLISH channel text");
    await replicator.catchUp();
    expect((await replicator.lag()).writes).toBe(1);
  }));

test("reports a stall, during which it cannot count the source's writes", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.catchUp();
    await whileStalled(target, async () => {
      await run("SET a 1");
      await eventually(async () => (await replicator.lag()).isStalled === true, "the stall");
    });
    await eventually(async () => (await replicator.lag()).isStalled === false, "the end of the stall");
  }));

test("counts a removal as a write even if its key is recopied", async () => {
  await run("HSET hash a 1 b 2", "EXPIRE hash 100000");
  await withReplicator(source, target, { targetWrites: [["SET", "own", 1]] }, async (replicator) => {
    await replicator.catchUp();
    await run("HDEL hash a");
    await replicator.catchUp();
    expect((await replicator.lag()).writes).toBe(1);
  });
});

test("never satisfies WAIT", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await run("SET a 1");
    await replicator.catchUp();
    expect(await client.must("WAIT", 1, 300)).toBe(0);
  }));

test("resumes after a lost connection, and applies each command once", () =>
  withReplicator(source, target, {}, async (replicator) => {
    await replicator.catchUp();
    await run("CONFIG RESETSTAT", "INCR n", "CLIENT KILL TYPE replica", "INCR n", "RENAME n m", "INCR m");
    await expectEqual(replicator);
    expect(await client.text("INFO", "stats")).toMatch(/sync_full:0\r\nsync_partial_ok:1\r\n/);
  }));

test("stops if the source cannot resume the stream", async () => {
  const other = await startDeployment(scope, {
    product: "redis-7.0",
    flags: { "enable-debug-command": "yes" },
  });
  await withReplicator(other, target, {}, async (replicator) => {
    await replicator.catchUp();
    await other.onMasters("DEBUG", "CHANGE-REPL-ID");
    await expect(replicator.catchUp()).rejects.toThrow(
      /cannot resume it.*repl-backlog-size.*same command again/,
    );
  });
});

test.skipIf(!hasProduct("redis"))("finds the keys of a command that slotmesh does not know", async () => {
  const newer = await startDeployment(scope, { product: "redis" });
  const write = async (replicator: Replicator): Promise<void> => {
    await replicator.copied;
    await newer.client.must("SET", "array", "old");
    await newer.client.must("ARSET", "other", 0, "v");
    await newer.client.must("RENAME", "other", "array");
    await replicator.catchUp();
  };
  await expect(withReplicator(newer, target, {}, write)).rejects.toThrow("--skip-unsupported");
  await newer.empty();
  await withReplicator(newer, target, { skipsUnsupported: true }, write);
  expect(await target.keyCount()).toBe(0);
});
