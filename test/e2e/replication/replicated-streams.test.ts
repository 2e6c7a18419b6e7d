// Replicates random command sequences for all data types between slotmesh and redis-server, in both
// directions. The replica attaches with a full sync after the first writes. At the end, master and replica
// must have the same values and expiry times.
import { expect, test } from "bun:test";
import { bitmapStep } from "../../conformance/types/bitmaps.stream.ts";
import { genericStep } from "../../conformance/keyspace/generic.stream.ts";
import { hashStep } from "../../conformance/types/hashes.stream.ts";
import { hyperLogLogStep } from "../../conformance/types/hyperloglogs.stream.ts";
import { listRequest } from "../../conformance/types/lists.stream.ts";
import { geoStepWithoutStoreDist } from "../../conformance/keyspace/mixed.stream.ts";
import { setStep } from "../../conformance/types/sets.stream.ts";
import { sortedSetStep } from "../../conformance/types/sortedsets.stream.ts";
import { streamStep } from "../../conformance/types/streams.stream.ts";
import { isProbe, type Mode, type Step } from "../../conformance/harness/step.ts";
import { stringStep } from "../../conformance/types/strings.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { Random, seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import type { Reply } from "../../support/resp.ts";
import { type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

/**
 * Number of commands per phase, summed over all clients. The three phases are before, during and after the
 * full sync.
 */
const STEPS = repetitions(640, 4000);
const STREAMS: readonly ((random: Random, mode: Mode) => Step)[] = [
  stringStep,
  genericStep,
  hashStep,
  listRequest,
  setStep,
  sortedSetStep,
  streamStep,
  bitmapStep,
  hyperLogLogStepWithoutConfig,
  geoStepWithoutStoreDist,
];
/** Encoding limits, low enough that values change their encoding. */
const LIMITS = [
  ["list-max-listpack-size", 5],
  ["hash-max-listpack-entries", 6],
  ["set-max-intset-entries", 6],
  ["zset-max-listpack-entries", 6],
  ["hll-sparse-max-bytes", 200],
] as const;
/** The databases that the random commands may write to. */
const DATABASES = [0, 1, 2, 15];
const scope = fileScope();
const STANDALONE = { "cluster-enabled": "no" };
const NO_SYNC_DELAY = { "repl-diskless-sync-delay": 0 };

for (const clients of variants([1, 16], 1)) {
  test(`redis-server replicates a slotmesh master with ${clients} concurrent writers`, async () => {
    const [ours, redis] = await Promise.all([
      startSlotmesh(scope, STANDALONE),
      startRedis7(scope, NO_SYNC_DELAY),
    ]);
    await seeded((random) => checkReplication(ours, redis, random, clients));
  });

  test(`slotmesh replicates a redis-server master with ${clients} concurrent writers`, async () => {
    const [ours, redis] = await Promise.all([
      startSlotmesh(scope, STANDALONE),
      startRedis7(scope, NO_SYNC_DELAY),
    ]);
    await seeded((random) => checkReplication(redis, ours, random, clients));
  });
}

test("a slotmesh replica applies its master's writes even if strings exceed its own proto-max-bulk-len", async () => {
  const [ours, redis] = await Promise.all([
    startSlotmesh(scope, STANDALONE),
    startRedis7(scope, NO_SYNC_DELAY),
  ]);
  const [master, replica] = [await redis.connect(), await ours.connect()];
  await replica.ok("CONFIG", "SET", "proto-max-bulk-len", "1mb");
  await replica.ok("REPLICAOF", "127.0.0.1", redis.port);
  await untilLinkUp(replica);
  await master.must("SETRANGE", "ranges", 2_000_000, "x");
  await master.must("APPEND", "ranges", "y");
  await master.must("SETBIT", "bits", 16_000_000, 1);
  await master.must("BITFIELD", "bits", "SET", "u8", 17_000_000, 9);
  await untilSameOffset(master, replica);
  expect(await replica.ask("STRLEN", "ranges")).toBe(2_000_002);
  expect(await contents(replica)).toEqual(await contents(master));
});

async function checkReplication(
  masterServer: Server,
  replicaServer: Server,
  random: Random,
  clients: number,
): Promise<void> {
  const [master, replica] = [await masterServer.connect(), await replicaServer.connect()];
  for (const client of [master, replica]) {
    for (const [name, limit] of LIMITS) await client.ok("CONFIG", "SET", name, limit);
  }
  const writers = await Promise.all(
    Array.from({ length: clients }, async () => ({
      client: await masterServer.connect(),
      random: new Random(random.below(2 ** 31)),
    })),
  );
  const writeAll = (): Promise<unknown> =>
    Promise.all(writers.map((writer) => write(writer.client, writer.random, STEPS / clients)));
  await writeAll();
  await replica.ok("REPLICAOF", "127.0.0.1", masterServer.port);
  await writeAll();
  await untilLinkUp(replica);
  await writeAll();
  await untilSameOffset(master, replica);
  for (const database of DATABASES) {
    await master.ok("SELECT", database);
    await replica.ok("SELECT", database);
    expect({ database, contents: await contents(replica) }).toEqual({
      database,
      contents: await contents(master),
    });
  }
}

function untilLinkUp(replica: Client): Promise<unknown> {
  const isUp = async (): Promise<boolean> =>
    (await replica.text("INFO", "replication")).includes("master_link_status:up");
  return eventually(isUp, "the link to the master is up");
}

function untilSameOffset(master: Client, replica: Client): Promise<unknown> {
  const isEqual = async (): Promise<boolean> => (await offsetOf(master)) === (await offsetOf(replica));
  return eventually(isEqual, "the replica has caught up");
}

/**
 * Like `hyperLogLogStep`, but never changes `hll-sparse-max-bytes`. CONFIG SET is not replicated, so master
 * and replica would encode the value differently.
 */
function hyperLogLogStepWithoutConfig(random: Random, mode: Mode): Step {
  const step = hyperLogLogStep(random, mode);
  return !isProbe(step) && step.args[0] === "CONFIG" ? hyperLogLogStepWithoutConfig(random, mode) : step;
}

async function write(master: Client, random: Random, steps: number): Promise<void> {
  let isInTransaction = false;
  for (let i = 0; i < steps; i++) {
    if (random.chance(0.1)) isInTransaction = await toggleTransaction(master, isInTransaction);
    const step = random.pick(STREAMS)(random, "alone");
    if (!isProbe(step))
      void (await master.ask(...step.args)); // random requests may fail
    else if (!isInTransaction) await step.find(master);
  }
  if (isInTransaction) await toggleTransaction(master, isInTransaction);
}

/** Sends EXEC inside a transaction, and MULTI otherwise. Returns true if a transaction is now open. */
async function toggleTransaction(master: Client, isInTransaction: boolean): Promise<boolean> {
  void (await master.ask(isInTransaction ? "EXEC" : "MULTI"));
  return !isInTransaction;
}

async function offsetOf(client: Client): Promise<string | undefined> {
  return /master_repl_offset:(\d+)/.exec(await client.text("INFO", "replication"))?.[1];
}

/**
 * Returns every key with its contents and expiry time. Encodings are not compared: they may differ, because
 * INCRBYFLOAT is replicated as a SET of its result.
 */
async function contents(client: Client): Promise<string[]> {
  const { value } = await client.reply("KEYS", "*");
  const keys =
    value.kind === "array" ? value.items.flatMap((item) => (item.kind === "bulk" ? [item.bytes] : [])) : [];
  const replies = await client.pipeline(
    keys.flatMap((key) => [
      ["DEBUG", "DIGEST-VALUE", key],
      ["PEXPIRETIME", key],
      ["ZRANGE", key, 0, -1, "WITHSCORES"],
    ]),
  );
  const lines = keys.map((key, i) => {
    const [digest, expiry, scores] = replies.slice(i * 3, i * 3 + 3);
    const content = scores?.value.kind === "error" ? digest?.raw.toString("latin1") : scoresOf(scores);
    return `${key.toString("latin1")} ${content} ${expiryTimeOf(expiry)}`;
  });
  return lines.toSorted();
}

/**
 * Returns a ZRANGE reply as text, with the score -0 replaced by 0. A listpack drops the sign of zero and a
 * skiplist keeps it. Master and replica may use different encodings, even if both are redis-servers.
 */
function scoresOf(reply: Reply | undefined): string | undefined {
  return reply?.raw.toString("latin1").replaceAll("$2\r\n-0\r\n", "$1\r\n0\r\n");
}

/**
 * Returns the expiry time as text. slotmesh stores times as doubles, which are inexact above 2^53 ms (the
 * year 287396). All later times therefore give the same text.
 */
function expiryTimeOf(reply: Reply | undefined): string {
  const text = reply?.value.kind === "integer" ? reply.value.text : "?";
  return Number(text) > Number.MAX_SAFE_INTEGER ? "beyond 2^53" : text;
}
