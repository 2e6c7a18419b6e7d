// Tests blocking commands with a thousand blocked clients, and with replication between slotmesh and
// redis-server.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { seeded, type Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
const STANDALONE = { "cluster-enabled": "no" };

test("a thousand clients block on one list, and each is served once", async () => {
  const server = await startSlotmesh(scope, STANDALONE);
  const clients = await Promise.all(Array.from({ length: 1000 }, () => server.connect()));
  const replies = clients.map((client) => client.ask("BLPOP", "l", 60));
  const pusher = await server.connect();
  const waiting = async (): Promise<boolean> =>
    (await pusher.text("INFO", "clients")).includes("blocked_clients:1000\r");
  await eventually(waiting, "all clients are blocked");
  const elements = Array.from({ length: 1500 }, (_, i) => String(i));
  expect(await pusher.ask("RPUSH", "l", ...elements)).toBe(1500);
  const got = (await Promise.all(replies)).map((reply) => (reply as readonly string[])[1]);
  expect(got.toSorted((a, b) => Number(a) - Number(b))).toEqual(elements.slice(0, 1000));
  expect(await pusher.ask("LRANGE", "l", 0, -1)).toEqual(elements.slice(1000));
});

describe("pops by blocked clients are propagated to replicas", () => {
  test("redis-server replicates slotmesh", async () => {
    const [master, replica] = await Promise.all([startSlotmesh(scope, STANDALONE), startRedis7(scope)]);
    await seeded((random) => replicate(master, replica, random));
  });

  test("slotmesh replicates redis-server", async () => {
    const [master, replica] = await Promise.all([
      startRedis7(scope, { "repl-diskless-sync-delay": 0 }),
      startSlotmesh(scope, STANDALONE),
    ]);
    await seeded((random) => replicate(master, replica, random));
  });
});

async function replicate(master: Server, replica: Server, random: Random): Promise<void> {
  const replicaClient = await attachReplica(replica, master);
  const writer = await master.connect();
  const waiters = await Promise.all(Array.from({ length: 8 }, () => master.connect()));
  const key = (): string => `k${random.below(4)}`;
  const end = (): string => random.pick(["LEFT", "RIGHT"]);
  const last = waiters.map(() => Promise.resolve<unknown>(undefined));
  for (let i = 0; i < repetitions(150, 600); i++) {
    const waiterIndex = random.below(waiters.length);
    const wait = random.pick([
      ["BLPOP", key(), key(), "0.05"],
      ["BRPOP", key(), "0.05"],
      ["BLMOVE", key(), key(), end(), end(), "0.05"],
      ["BRPOPLPUSH", key(), key(), "0.05"],
      ["BLMPOP", "0.05", "2", key(), key(), end(), "COUNT", "2"],
      ["BZPOPMIN", `z${key()}`, "0.05"],
      ["BZMPOP", "0.05", "1", `z${key()}`, "MAX", "COUNT", "2"],
    ]);
    last[waiterIndex] = waiters[waiterIndex]!.reply(...wait);
    const push = random.chance(0.5)
      ? ["RPUSH", key(), `a${i}`, `b${i}`]
      : ["ZADD", `z${key()}`, String(i), `m${i}`, "1.5", `n${i}`];
    if (random.chance(0.3)) await writer.mustAll([["MULTI"], push, ["RPUSH", key(), "x"], ["EXEC"]]);
    else await writer.must(...push);
  }
  await Promise.all(last);
  await untilCaughtUp(writer, replicaClient);
  for (let n = 0; n < 4; n++) {
    const list = ["LRANGE", `k${n}`, 0, -1] as const;
    const set = ["ZRANGE", `zk${n}`, 0, -1, "WITHSCORES"] as const;
    expect(await replicaClient.ask(...list)).toEqual(await writer.ask(...list));
    expect(await replicaClient.ask(...set)).toEqual(await writer.ask(...set));
  }
}
