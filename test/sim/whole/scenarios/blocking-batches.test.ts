// BLMOVEM, and XREAD with MAXCOUNT, for a client that has to block.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
  scenario,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../steps.ts";

const run = (server: Server, line: string): Promise<Plain> => server.must(...line.split(" "));
const send = async (server: Server, line: string): Promise<Plain> =>
  (await connect(server)).call(...line.split(" "));

/** Each of these commands makes the list `a` longer than one element. */
const GROWTHS = [
  "RPUSH a 2",
  "RPUSHX a 2",
  "LINSERT a AFTER 1 2",
  "LMOVE spare a RIGHT RIGHT",
  "LMOVEM spare a RIGHT RIGHT",
  "SORT spare STORE a",
  "COPY spare a REPLACE",
  "RENAME spare a",
  "EVAL redis.call('RPUSH',KEYS[1],2) 1 a",
];

scenario("LMOVEM notifies of one push and one pop", async (sim) => {
  const server = await startStandalone(sim, 1, { "notify-keyspace-events": "Elg" });
  await run(server, "RPUSH a 1 2");
  const client = await connect(server);
  await client.must("PSUBSCRIBE", "*");
  await run(server, "LMOVEM a b LEFT RIGHT COUNT 5 BULK");
  await sim.until("three events", () => client.pushes.length >= 3, 1000);
  const events = [
    ["rpush", "b"],
    ["lpop", "a"],
    ["del", "a"],
  ] as const;
  expect(client.pushes).toEqual(
    events.map(([event, key]) => ["pmessage", "*", `__keyevent@0__:${event}`, key]),
  );
});

scenario("the push and the pop of a move are logged in one transaction", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  const blocked = send(server, "BLMOVEM a b LEFT RIGHT 0");
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  await run(server, "LPUSH a 1 2 3 4 5");
  await blocked;
  await run(server, "LMOVEM a b LEFT RIGHT");
  await run(server, "BLMOVEM a b LEFT RIGHT 0");
  await run(server, "EVAL redis.call('BLMOVEM','a','b','LEFT','RIGHT',0)redis.call('DEL','a') 0");
  const log = String(server.volume.read("appendonlydir/appendonly.aof.1.incr.aof"));
  expect(log.match(/MULTI|EXEC|RPUSH|LPOP|DEL/g)!.join(" ")).toBe(
    `${"MULTI RPUSH LPOP EXEC ".repeat(3)}MULTI RPUSH LPOP DEL EXEC`,
  );
});

scenario("BLMOVEM EXACTLY waits until the list has grown", async (sim) => {
  const server = await startStandalone(sim, 1);
  for (const growth of GROWTHS) {
    for (const line of ["FLUSHALL", "RPUSH spare 1 2"]) await run(server, line);
    const blocked = send(server, "BLMOVEM a b LEFT LEFT 5 EXACTLY 2 OBO");
    await untilInfo(sim, server, "clients", "blocked_clients", "1");
    await run(server, "RPUSH a 1");
    expect(await run(server, "LLEN a")).toBe(1);
    await run(server, growth);
    expect(await blocked, growth).toEqual(["2", "1"]);
  }
});

scenario("BLMOVEM EXACTLY does not delay other clients", async (sim) => {
  const server = await startStandalone(sim, 1);
  const lines = ["a b LEFT RIGHT 5 EXACTLY 3 BULK", "a b LEFT RIGHT 0 COUNT 9 BULK", "b c RIGHT RIGHT 0"];
  const replies: Promise<Plain>[] = [];
  for (const line of lines) {
    replies.push(send(server, `BLMOVEM ${line}`));
    await untilInfo(sim, server, "clients", "blocked_clients", `${replies.length}`);
  }
  await run(server, "RPUSH a 1 2");
  expect(await Promise.all(replies)).toEqual([null, ["1", "2"], ["2"]]);
  const script = "return redis.call('BLMOVEM', 'b', 'c', 'LEFT', 'LEFT', 0, 'EXACTLY', 2, 'OBO')";
  expect(await server.must("EVAL", script, 0)).toBeNull();
});

scenario("BLMOVEM moves nothing to a key of another type", async (sim) => {
  const server = await startStandalone(sim, 1);
  const blocked = send(server, "BLMOVEM a b LEFT LEFT 0 EXACTLY 2 BULK");
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  for (const line of ["SET b text", "RPUSH a 1", "RPUSH a 2"]) await run(server, line);
  expect(await blocked).toStartWith("-WRONGTYPE");
  expect(await run(server, "LRANGE a 0 -1")).toEqual(["1", "2"]);
});

scenario("a replica and the AOF repeat a BLMOVEM that had to block", async (sim) => {
  const directives = { appendonly: "yes", appendfsync: "always" };
  const server = await startStandalone(sim, 1, directives);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), server);
  const blocked = send(server, "BLMOVEM a b RIGHT RIGHT 0 EXACTLY 2 OBO");
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  for (const line of ["RPUSH a 1", "RPUSH a 2 3"]) await run(server, line);
  expect(await blocked).toEqual(["3", "2"]);
  await untilCaughtUp(sim, replica, server);
  await killAndRestart(sim, server);
  for (const each of [replica, server])
    expect([await run(each, "LRANGE a 0 -1"), await run(each, "LRANGE b 0 -1")]).toEqual([["1"], ["3", "2"]]);
});

scenario("MAXCOUNT limits the reply of a blocked reader", async (sim) => {
  const server = await startStandalone(sim, 1);
  await run(server, "XGROUP CREATE s g 0 MKSTREAM");
  const replies = [
    send(server, "XREAD MAXCOUNT 1 BLOCK 0 STREAMS s $"),
    send(server, "XREADGROUP GROUP g c BLOCK 0 MAXSIZE 1 STREAMS s >"),
  ];
  await untilInfo(sim, server, "clients", "blocked_clients", "2");
  await run(server, "EVAL redis.call('XADD','s',1,'f','v')redis.call('XADD','s',2,'f','v') 0");
  for (const reply of replies) expect(await reply).toEqual([["s", [["1-0", ["f", "v"]]]]]);
});
