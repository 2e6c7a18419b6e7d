// Tests the checks of a target before the first write, the rerun of an interrupted copy, and the count check.
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { bytesOf } from "../../../src/base/byte-text.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import { estimateBytes } from "../../../src/copy/target/checks/capacity.ts";
import {
  type Destination,
  type DestinationOptions,
  prepareDestination,
} from "../../../src/copy/target/destination.ts";
import { MARKER_NAME } from "../../../src/copy/target/marker.ts";
import { type Needs, NeedsSink } from "../../../src/copy/target/needs.ts";
import type { TargetWriter } from "../../../src/copy/target/writer.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { encoded, failureOf, keyOf, libraryOf } from "../../support/copy/source-keys.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeTarget } from "../../support/migration/fake-target.ts";
import { variants } from "../../support/repetitions.ts";

const scope = fileScope();
const VALUE = bytesOf("v");
const MIB = 2 ** 20;
const NOTHING: Needs = { keysByDatabase: new Map(), bytes: 0 };

type Sink = NeedsSink | TargetWriter;

async function prepare(
  entry: Target,
  needs = NOTHING,
  options: Partial<DestinationOptions> = {},
): Promise<Destination> {
  const defaults = { replaces: false, fingerprint: "one", operation: "restore" } as const;
  return prepareDestination(await surveyDeployment(entry), needs, { ...defaults, ...options });
}

const writers: TargetWriter[] = [];
afterEach(() => {
  for (const writer of writers.splice(0)) writer.close();
});

async function begin(destination: Destination): Promise<TargetWriter> {
  const writer = await destination.begin();
  writers.push(writer);
  return writer;
}

function needsOf(write: (sink: Sink) => void): Needs {
  const needs = new NeedsSink();
  write(needs);
  return needs;
}

const strings =
  (keys: number, value = VALUE) =>
  (sink: Sink): void => {
    for (let i = 0; i < keys; i++) sink.string(keyOf(`key:${i}`), value);
  };

describe.each(variants(PRODUCTS, 0, 1).filter(hasProduct))("a single %s", (product) => {
  let server: TestDeployment;
  beforeAll(async () => {
    server = await startDeployment(scope, { product });
  });
  beforeEach(async () => {
    await server.onMasters("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction");
    await server.empty();
    await eventually(async () => (await memory("lazyfree_pending_objects")) === 0);
  });
  const memory = async (field: string): Promise<number> =>
    Number(new RegExp(`^${field}:(\\d+)`, "m").exec(String(await server.onMasters("INFO", "memory")))![1]);
  const limitTo = async (freeBytes: number): Promise<unknown> =>
    server.onMasters("CONFIG", "SET", "maxmemory", (await memory("used_memory")) + freeBytes);

  test("a key in any database needs --replace, which keeps other keys and removes expired ones", async () => {
    const client = server.clientOf(5);
    await client.must("MSET", "other", 1, "old", 1, "list", 1);
    expect(await failureOf(prepare(server.target))).toMatch(/not empty: it has 3 keys.*--replace/);
    const destination = await prepare(server.target, NOTHING, { replaces: true });
    const writer = await begin(destination);
    writer.string(keyOf("old", 1, 5), VALUE);
    const list = writer.pieces(keyOf("list", 2 ** 63, 5), "list");
    list.add(encoded("RPUSH list a", "RPUSH list b"));
    list.end();
    const check = await destination.finish();
    expect(check).toMatchObject({ ok: true, foundKeys: 2, leastKeys: 1, mostKeys: undefined });
    expect(check.text).toContain("only the minimum");
    expect(await client.must("LRANGE", "list", 0, -1)).toEqual(["a", "b"]);
  });

  test("only the same command may run again after an interruption", async () => {
    const first = await begin(await prepare(server.target));
    strings(5)(first);
    await first.sendToAll(0, ["FLUSHALL"]);
    strings(5)(first);
    await first.flushed();
    first.close();
    for (const other of [{ fingerprint: "two" }, { operation: "import" } as const])
      expect(await failureOf(prepare(server.target, NOTHING, other))).toContain("An unfinished restore");
    const destination = await prepare(server.target);
    expect([destination.isRerun, destination.wasEmpty]).toEqual([true, true]);
    strings(10)(await begin(destination));
    expect(await destination.finish()).toMatchObject({ ok: true, leastKeys: 10, mostKeys: 10 });
    expect(await server.client.must("EXISTS", MARKER_NAME)).toBe(0);
    expect(await failureOf(prepare(server.target))).toContain("not empty");
  });

  test("adding --replace after an interruption accepts the keys of other clients", async () => {
    const first = await begin(await prepare(server.target));
    strings(2)(first);
    await first.flushed();
    await server.client.must("SET", "other", 1);
    const destination = await prepare(server.target, NOTHING, { replaces: true });
    strings(3)(await begin(destination));
    expect(await destination.finish()).toMatchObject({ ok: true, foundKeys: 4 });
  });

  test("two simultaneous runs of the same command fail, and a third one succeeds", async () => {
    const start = async (): Promise<Destination> => {
      const destination = await prepare(server.target);
      const writer = await begin(destination);
      strings(3)(writer);
      await writer.flushed();
      return destination;
    };
    for (const destination of [await start(), await start()])
      expect(await failureOf(destination.finish())).toContain("was started again");
    expect(await (await start()).finish()).toMatchObject({ ok: true, foundKeys: 3 });
  });

  test("a run fails if a later run has finished meanwhile", async () => {
    const [earlier, later] = [await prepare(server.target), await prepare(server.target)];
    await begin(earlier);
    await begin(later);
    expect(await later.finish()).toMatchObject({ ok: true });
    expect(await failureOf(earlier.finish())).toContain("has vanished");
  });

  test("a key that appears between the plan and the first write is refused", async () => {
    const destination = await prepare(server.target);
    await server.client.must("SET", "a", 1);
    expect(await failureOf(destination.begin())).toContain("not empty");
  });

  test("only a library with other code needs --replace", async () => {
    await server.onMasters("FUNCTION", "LOAD", libraryOf("lib", 1));
    const version = (result: number): Needs => needsOf((sink) => sink.library(libraryOf("lib", result)));
    await prepare(server.target, version(1));
    expect(await failureOf(prepare(server.target, version(2)))).toMatch(/library lib.*--replace/);
    await prepare(server.target, version(2), { replaces: true });
  });

  test("a missing database is refused with its number and keys", async () => {
    const needs = {
      ...NOTHING,
      keysByDatabase: new Map([
        [15, 1],
        [16, 1200],
      ]),
    };
    expect(await failureOf(prepare(server.target, needs))).toMatch(
      /in database 16 \(1,200 keys\).*--map-db 16=0.*--skip-db 16 /,
    );
  });

  test("a value above proto-max-bulk-len is refused", async () => {
    await server.onMasters("CONFIG", "SET", "proto-max-bulk-len", 2 * MIB);
    await prepare(server.target, needsOf(strings(1, new Uint8Array(2 * MIB))));
    const large = strings(1, new Uint8Array(2 * MIB + 1));
    expect(await failureOf(prepare(server.target, needsOf(large)))).toMatch(/key:0.*proto-max-bulk-len/);
    const writer = await begin(await prepare(server.target));
    large(writer);
    expect(await failureOf(writer.flushed())).toMatch(/key:0.*proto-max-bulk-len/);
  });

  test("a hash whose fields have all expired leaves no key, or is refused by an old server", async () => {
    const write = (sink: Sink): void => {
      const hash = sink.pieces(keyOf("h", Date.now() + 3_600_000), "hash");
      hash.add(encoded("HSET h f v", "HPEXPIREAT h 1000 FIELDS 1 f"));
      hash.end();
    };
    const preparing = prepare(server.target, needsOf(write));
    if (product === "redis-7.0")
      return expect(await failureOf(preparing)).toContain("key h is a hash with field expiries");
    write(await begin(await preparing));
    expect(await (await preparing).finish()).toMatchObject({ ok: true, foundKeys: 0 });
  });

  test("a user needs neither INFO nor CONFIG, but the write commands and the marker", async () => {
    const as = async (rules: string): Promise<Target> => ({
      ...server.target,
      ...(await server.addUser("u", rules)),
    });
    expect(await failureOf(prepare(await as("~* +@all -restore")))).toContain("denies RESTORE");
    expect(await failureOf(prepare(await as("~key:* +@all")))).toContain(MARKER_NAME);
    const destination = await prepare(await as("~* +@write +get +dbsize +select"));
    const writer = await begin(destination);
    writer.string(keyOf("a", undefined, 9), VALUE);
    expect(await destination.finish()).toMatchObject({ ok: true, foundKeys: 1 });
  });

  test("data that fits is accepted, also on a rerun, and data that clearly does not fit is refused", async () => {
    const write = strings(8000, new Uint8Array(1000));
    const needs = needsOf(write);
    await limitTo(2 * MIB);
    await server.onMasters("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    expect(await failureOf(prepare(server.target, needs))).toMatch(
      /does not fit.*maxmemory, and would evict/,
    );
    const reported = { ...NOTHING, bytes: 40 * MIB };
    expect(await failureOf(prepare(server.target, reported))).toMatch(/does not fit.*--skip-memory-check/);
    const { planLines } = await prepare(server.target, reported, { skipsMemoryCheck: true });
    expect(planLines.join("\n")).toContain("Warning");
    await server.onMasters("CONFIG", "SET", "maxmemory", 0);
    const writer = await begin(await prepare(server.target, needs));
    write(writer);
    await writer.flushed();
    await limitTo(MIB);
    expect((await prepare(server.target, needs)).planLines.join("\n")).toMatch(
      /Warning.*evict.*existing keys/,
    );
  });

  test("the estimate of a compressed payload is near the memory of its value", async () => {
    const client = await server.masters[0]!.connect();
    await client.must("EVAL", "for i = 1, 20000 do redis.call('RPUSH', 'l', string.rep('x', 100)) end", 0);
    const usedBytes = Number(await client.must("MEMORY", "USAGE", "l", "SAMPLES", 0));
    const { bytes: payload } = (await client.reply("DUMP", "l")).value as { bytes: Buffer };
    const blocks = [payload.subarray(0, 3), payload.subarray(3)];
    const needs = needsOf((sink) => sink.payload(keyOf("l"), blocks));
    const [shard] = (await surveyDeployment(server.target)).shards;
    const [low, high] = estimateBytes(needs, shard!, product === "slotmesh");
    expect(payload.length).toBeLessThan(needs.bytes / 10);
    expect(usedBytes).toBeWithin(low, high);
  });

  test("a long list is refused only if it does not fit when compressed", async () => {
    const listOf = (element: () => string): Needs =>
      needsOf((sink) => {
        const list = sink.pieces(keyOf("l"), "list");
        for (let i = 0; i < 200; i++)
          list.add(encoded(`RPUSH l ${Array.from({ length: 50 }, element).join(" ")}`));
        list.end();
      });
    await limitTo(2 * MIB);
    const random = listOf(() => randomBytes(750).toString("base64"));
    expect(await failureOf(prepare(server.target, random))).toContain("does not fit");
    const repetitive = listOf(() => "x".repeat(1000));
    expect(await failureOf(prepare(server.target, repetitive))).toContain(
      product === "slotmesh" ? "no failure" : "does not fit",
    );
  });

  test("a full target stops the writer, and an evicting target fails the count check", async () => {
    const write = strings(8000, new Uint8Array(1000));
    await limitTo(3 * MIB);
    const writer = await begin(await prepare(server.target));
    write(writer);
    expect(await failureOf(writer.flushed())).toMatch(/rejected SET key:\d+: OOM/);
    // The server may still be reading the writer's last requests.
    await eventually(
      async () => !(await server.client.must("CLIENT", "LIST"))!.toString().includes("cmd=set "),
    );
    await server.empty();
    // The marker has no expiry, so this policy never evicts it.
    await server.onMasters("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "volatile-random");
    const destination = await prepare(server.target);
    const second = await begin(destination);
    for (let i = 0; i < 8000; i++)
      second.string(keyOf(`key:${i}`, Date.now() + 3_600_000), new Uint8Array(1000));
    await second.flushed();
    await limitTo(-5 * MIB);
    await eventually(async () => (await server.keyCount()) < 8000);
    expect((await destination.finish()).text).toMatch(/failed: the target has evicted/);
  });

  test("the count check allows for expired keys, but not for a deleted key", async () => {
    for (const deleted of ["none", "lasting"]) {
      await server.empty();
      const destination = await prepare(server.target);
      const writer = await begin(destination);
      writer.string(keyOf("lasting", Date.now() + 3_600_000), VALUE);
      writer.string(keyOf("brief", Date.now() + 30), VALUE);
      await writer.flushed();
      await eventually(async () => (await server.client.must("GET", "brief")) === null);
      await server.client.must("DEL", deleted);
      expect(await destination.finish()).toMatchObject({ ok: deleted === "none", leastKeys: 1 });
    }
  });

  test("the count check notices a key that another client has added", async () => {
    const destination = await prepare(server.target);
    strings(3)(await begin(destination));
    await server.client.must("SET", "other", 1);
    expect((await destination.finish()).text).toContain("has 4 keys, but should have 3");
  });

  test("a replica is refused, and a master that is or was one meanwhile fails the copy", async () => {
    const [destination, failedBack] = [await prepare(server.target), await prepare(server.target)];
    await begin(destination);
    await begin(failedBack);
    const master = await FakeTarget.start(scope);
    const client = await server.masters[0]!.connect();
    await client.ok("REPLICAOF", "127.0.0.1", master.port);
    try {
      expect(await failureOf(prepare(server.target))).toContain("is a replica");
      expect(await failureOf(destination.finish())).toContain("has become a replica");
    } finally {
      await client.ok("REPLICAOF", "NO", "ONE");
    }
    expect(await failureOf(failedBack.finish())).toContain("has been a replica in the meantime");
  });
});
