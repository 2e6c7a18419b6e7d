// The subscriptions and watches of a bound connection follow its database to the next owner.
import { expect } from "bun:test";
import type { Connection } from "../connection.ts";
import { bind, follow, hasMoved, RESUME, ticketOf } from "./support/bound.ts";
import { fill, moveDatabase, pinned, run, select, SLOT } from "./support/pinned.ts";
import { bedScenario, keyIn, type Testbed } from "./support/testbed.ts";
import { Export } from "./support/atomic-migration.ts";

const MOVED = expect.stringMatching(/^-MOVED 545 /);
const SHARD_CHANNEL = keyIn(16_000, "");
const TRANSACTION = "MULTI, PING, EXEC";

async function bindAndRun(bed: Testbed, requests: string): Promise<Connection> {
  const connection = await bind(bed, "m0");
  await connection.mustAll(requests.split(", ").map((line) => line.split(" ")));
  return connection;
}

/** A node that has just joined publishes only to the peers to which it already has a link. */
function untilLinked(bed: Testbed): Promise<void> {
  const isLinked = (from: string, to: string): boolean =>
    from === to || bed.state(from).nodes.get(bed.server(to).id)?.linkUp === true;
  return bed.until(() => bed.names.every((from) => bed.names.every((to) => isLinked(from, to))), 5000);
}

/** Publishes on the nodes during `transfer`. One subscriber follows each ticket at once, and one only at the end. */
async function expectExactDelivery(
  bed: Testbed,
  names: string[],
  transfer: () => Promise<void>,
): Promise<void> {
  await untilLinked(bed);
  const subscribe = `SUBSCRIBE news, PSUBSCRIBE n*, SSUBSCRIBE ${SHARD_CHANNEL}`;
  let [prompt, late] = [await bindAndRun(bed, subscribe), await bindAndRun(bed, subscribe)];
  const phase = { isPublishing: true, isFollowing: true };
  const publish = async (name: string, command: string, channel: string): Promise<string[]> => {
    const [connection, sent] = [bed.server(name).connect(), [] as string[]];
    for (; phase.isPublishing; await bed.sim.sleep(10)) {
      sent.push(`${name} ${sent.length}`);
      await connection.mustAll([
        [command, channel, sent.at(-1)!],
        ["PUBLISH", "unused", "x"],
      ]);
    }
    return sent;
  };
  const keepFollowing = async (): Promise<void> => {
    for (; phase.isFollowing; await bed.sim.sleep(5))
      if (hasMoved(prompt)) prompt = await follow(bed, prompt);
  };
  const publishers = names.map((name) => publish(name, "PUBLISH", "news"));
  const shardPublisher = publish("m2", "SPUBLISH", SHARD_CHANNEL);
  const follower = bed.sim.spawn(keepFollowing());
  await bed.sim.sleep(400); // the publishers obtain leases
  await transfer();
  do {
    late = await follow(bed, late);
    await bed.sim.sleep(50);
  } while (hasMoved(late));
  phase.isPublishing = false;
  await bed.sim.sleep(500);
  phase.isFollowing = false;
  await follower;
  for (const { pushes } of [prompt, late]) {
    const received = (type: string, name: string): string[] =>
      (pushes as string[][])
        .filter((push) => push[0] === type && push.at(-1)!.startsWith(name))
        .map((push) => push.at(-1)!);
    for (const [i, name] of names.entries())
      for (const type of ["message", "pmessage"]) expect(received(type, name)).toEqual(await publishers[i]!);
    expect(received("smessage", "m2")).toEqual(await shardPublisher);
  }
}

for (const [from, to] of [
  ["m2", "m0"],
  ["m2", "m1"],
  ["m0", "m1"],
  ["m1", "m0"],
  ["r2a", "m1"],
] as const)
  bedScenario(
    `moves keep each message once, with a slow link from ${from} to ${to}`,
    pinned([0, 0, 1]),
    (bed) =>
      expectExactDelivery(bed, bed.names, async () => {
        bed.delayBus(from, to, 150);
        await moveDatabase(bed, "m0", "m1");
        await moveDatabase(bed, "m1", "m0");
        await moveDatabase(bed, "m0", "m1");
        await moveDatabase(bed, "m1", "m2");
      }),
  );

for (const acks of [0, 1])
  bedScenario(
    `planned failovers keep each message once, with ${acks} write acks`,
    pinned([1 + acks, 0, 0], { "cluster-write-acks": acks }),
    (bed) =>
      expectExactDelivery(bed, bed.names, async () => {
        bed.delayBus("m2", "m0", 150);
        for (const name of ["r0a", "m0"]) {
          await bed.untilSynced(name, 5000);
          await bed.must(name, "CLUSTER FAILOVER");
          await bed.until(() => bed.isMaster(name), 5000);
          await bed.untilAgreed(5000);
        }
      }),
  );

for (const fault of ["pause", "kill"] as const) {
  const layout = pinned([1, 0, 1], { "cluster-node-timeout": 15_000 });
  const publishers = ["m0", "r0a", "m1"];

  bedScenario(`a failover keeps each message once after the ${fault} of a third node`, layout, (bed) =>
    expectExactDelivery(bed, publishers, async () => {
      bed[fault]("r2a");
      await bed.must("r0a", "CLUSTER FAILOVER");
    }),
  );

  bedScenario(`moves keep each message once after the ${fault} of a third node`, layout, (bed) =>
    expectExactDelivery(bed, publishers, async () => {
      await moveDatabase(bed, "m0", "m1"); // m1 keeps the third node's position from this move
      bed[fault]("r2a");
      await (await Export.start(bed, "m1", "m2", [SLOT])).result();
      await (await Export.start(bed, "m2", "m0", [SLOT])).result();
      expect(bed.claims("m0", SLOT)).toBe(true);
    }),
  );
}

bedScenario("a third node that continues after a move causes no gap", pinned([0, 0, 1]), async (bed) => {
  await untilLinked(bed);
  const [prompt, late] = [await bindAndRun(bed, "SUBSCRIBE c"), await bindAndRun(bed, "SUBSCRIBE c")];
  const publisher = await select(bed, "r2a", 0);
  bed.delayBus("r2a", "m1", 150);
  await publisher.must("PUBLISH", "other", "arrives during the move");
  bed.pause("r2a");
  const published = publisher.call("PUBLISH", "c", "x");
  await Export.start(bed, "m0", "m1", [SLOT]);
  const { pushes } = await follow(bed, prompt);
  bed.resume("r2a");
  await published;
  await bed.sim.sleep(500);
  expect(pushes).toEqual([["message", "c", "x"]]);
  const ticket = await ticketOf(bed, late);
  expect(await (await bind(bed, "m1")).call(...RESUME, ticket)).toMatch(/did not number/);
});

bedScenario("a publisher that dies after its marker closes no subscriber", pinned([0, 0, 1]), async (bed) => {
  await untilLinked(bed);
  const subscriber = await bindAndRun(bed, "SUBSCRIBE c");
  bed.delayBus("m2", "m0", 600);
  await Export.start(bed, "m0", "m1", [SLOT]);
  await bed.until(() => bed.state("r2a").handovers.stream !== undefined, 1000);
  await bed.must("r2a", "PUBLISH c x");
  await bed.until(() => subscriber.pushes.length > 0, 1000);
  bed.kill("r2a");
  expect((await follow(bed, subscriber)).pushes).toEqual([["message", "c", "x"]]);
});

bedScenario("a lost marker request is repeated", pinned([0, 0, 1]), async (bed) => {
  const subscriber = await bindAndRun(bed, "SUBSCRIBE c");
  await bed.must("r2a", "DEBUG DROP-CLUSTER-PACKET-FILTER 9");
  await Export.start(bed, "m0", "m1", [SLOT]);
  await bed.sim.sleep(300);
  await bed.must("r2a", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
  expect((await follow(bed, subscriber)).pushes).toEqual([]);
});

for (const wait of ["WAIT 1 0", "WAITAOF 0 1 0"])
  bedScenario(`a ticket ends ${wait}`, pinned([0, 0, 0]), async (bed) => {
    const replies = run(await bindAndRun(bed, "SET a 1, WATCH a"), wait);
    await moveDatabase(bed, "m0", "m1");
    expect(await replies).toEqual([MOVED]);
  });

bedScenario("a failover on shutdown keeps each message once", pinned([1, 0, 0]), (bed) =>
  expectExactDelivery(bed, ["r0a", "m1"], async () => void (await bed.call("m0", "SHUTDOWN FAILOVER"))),
);

bedScenario(
  "a new subscriber receives no message from before the transfer",
  pinned([0, 0, 0]),
  async (bed) => {
    const publisher = await bind(bed, "m0");
    bed.delayBus("m0", "m1", 300);
    await Export.start(bed, "m0", "m1", [SLOT]);
    while ((await publisher.call("PUBLISH", "c", "old")) === 0) await bed.sim.sleep(10);
    const subscriber = await bind(bed, "m1");
    await subscriber.must("SUBSCRIBE", "c");
    await bed.must("m0", "PUBLISH c new");
    await bed.sim.sleep(1000);
    expect(subscriber.pushes).toEqual([["message", "c", "new"]]);
  },
);

bedScenario("a watch fails only if its key changes", pinned([0, 0, 0]), async (bed) => {
  await bindAndRun(bed, "MSET same 1 before 1 between 1 after 1, SET expires 1 PX 3000");
  const keys = ["same", "missing", "before", "between", "transient", "after", "expires"];
  const watchers = await Promise.all(keys.map((key) => bindAndRun(bed, `WATCH ${key}`)));
  await bindAndRun(bed, "SET before 1");
  await moveDatabase(bed, "m0", "m1");
  await run(await bind(bed, "m1"), "SET between 1, SET transient 1, DEL transient");
  await moveDatabase(bed, "m1", "m0");
  const resumed = await Promise.all(watchers.map(async (each) => follow(bed, await follow(bed, each))));
  await bindAndRun(bed, "SET after 1");
  await bed.sim.sleep(3000);
  const results = await Promise.all(resumed.map(async (each) => (await run(each, TRANSACTION))[2]));
  expect(results).toEqual([["PONG"], ["PONG"], null, null, null, null, null]);
  expect(await run(watchers[0]!, `GET a, GET a, ${TRANSACTION}, UNWATCH, RESET, NOPE`)).toEqual(
    Array(8).fill(MOVED),
  );
});

for (const change of ["FLUSHDB", "SELECT 2, SET a 2, SWAPDB 1 2"])
  bedScenario(`${change} after the transfer fails a watch`, pinned([0, 0, 0]), async (bed) => {
    const watcher = await bindAndRun(bed, "SET a 1, WATCH a");
    await moveDatabase(bed, "m0", "m1");
    await run(await select(bed, "m1"), change);
    expect(await run(await follow(bed, watcher), TRANSACTION)).toEqual(["OK", "QUEUED", null]);
  });

bedScenario(
  "a failover sends the ticket before it redirects a blocked pop",
  pinned([1, 0, 0]),
  async (bed) => {
    const watcher = await bindAndRun(bed, "SET a 1, WATCH a");
    const cache = await bindAndRun(bed, "HELLO 3, CLIENT TRACKING ON, GET a");
    const popped = watcher.call("BLPOP", "list", 0);
    await bed.must("r0a", "CLUSTER FAILOVER");
    expect([await popped, hasMoved(watcher)]).toEqual([MOVED, true]);
    expect(await run(await follow(bed, watcher), TRANSACTION)).toEqual(["OK", "QUEUED", ["PONG"]]);
    expect((await follow(bed, cache)).pushes).toEqual([]);
  },
);

bedScenario(
  "only real changes cause notifications",
  pinned([0, 0, 0], { "notify-keyspace-events": "KAn" }),
  async (bed) => {
    await fill(await bind(bed, "m0"), 300);
    const subscriber = await bindAndRun(bed, "PSUBSCRIBE __key*");
    await moveDatabase(bed, "m0", "m1");
    await (await bind(bed, "m1")).must("INCR", "key:1");
    await moveDatabase(bed, "m1", "m0");
    await bindAndRun(bed, "DEL key:2");
    const { pushes } = await follow(bed, await follow(bed, subscriber));
    await bed.sim.sleep(1000);
    expect(pushes).toEqual([
      ["pmessage", "__key*", "__keyspace@1__:key:1", "incrby"],
      ["pmessage", "__key*", "__keyspace@1__:key:2", "del"],
    ]);
  },
);

bedScenario("a forced failover closes a subscriber and fails a watch", pinned([1, 0, 0]), async (bed) => {
  const [subscriber, watcher] = [await bindAndRun(bed, "SUBSCRIBE c"), await bindAndRun(bed, "WATCH a")];
  await bed.must("r0a", "CLUSTER FAILOVER FORCE");
  await bed.until(() => subscriber.isClosed && bed.ownerOf(SLOT) === "r0a", 5000);
  expect(await run(await follow(bed, watcher), TRANSACTION)).toEqual(["OK", "QUEUED", null]);
});

bedScenario(
  "the replay buffer's expiry refuses a subscriber and fails a watch",
  pinned([1, 0, 0]),
  async (bed) => {
    const [subscriber, watcher] = [await bindAndRun(bed, "SUBSCRIBE c"), await bindAndRun(bed, "WATCH a")];
    await moveDatabase(bed, "m0", "m1");
    await bed.sim.sleep(11_000);
    const ticket = await ticketOf(bed, subscriber);
    expect(await (await bind(bed, "m1")).call(...RESUME, ticket)).toMatch(/^-ERR .*no replay buffer/);
    expect(await run(await follow(bed, watcher), TRANSACTION)).toEqual(["OK", "QUEUED", null]);
  },
);

bedScenario(
  "a peer that sends no marker stops neither the move nor a watch",
  pinned([0, 0, 1]),
  async (bed) => {
    const [subscriber, watcher] = [await bindAndRun(bed, "SUBSCRIBE c"), await bindAndRun(bed, "WATCH a")];
    await bed.must("r2a", "DEBUG DROP-CLUSTER-PACKET-FILTER 9");
    await moveDatabase(bed, "m0", "m1");
    expect(await (await bind(bed, "m1")).call(...RESUME, await ticketOf(bed, subscriber))).toMatch(
      /did not number/,
    );
    expect(await run(await follow(bed, watcher), TRANSACTION)).toEqual(["OK", "QUEUED", ["PONG"]]);
  },
);

bedScenario("a new peer that still looks like Redis 7.0 sends its marker", pinned([0, 0, 0]), async (bed) => {
  const subscriber = await bindAndRun(bed, "SUBSCRIBE c");
  await bed.sim.sleep(1000);
  // A handshake leaves this state if its last reply arrives on a link that the nodes do not share yet.
  bed.state("m1").nodes.get(bed.server("m2").id)!.dialect = "redis7.0";
  await moveDatabase(bed, "m0", "m1");
  expect(await (await bind(bed, "m1")).call(...RESUME, await ticketOf(bed, subscriber))).toMatch(/^OK/);
});

bedScenario(
  "publishers filter again after a handover, and the next one is exact",
  pinned([0, 0, 0]),
  async (bed) => {
    await moveDatabase(bed, "m0", "m1");
    await moveDatabase(bed, "m1", "m0");
    await bed.sim.sleep(31_000);
    await expectExactDelivery(bed, bed.names, async () => {
      const count = bed.state("m1").received.get("publish");
      await bed.sim.sleep(50);
      expect(bed.state("m1").received.get("publish")).toBe(count);
      await moveDatabase(bed, "m0", "m1");
    });
  },
);

bedScenario("a ticket is validated and grants no permission", pinned([0, 0, 0]), async (bed) => {
  const old = await bindAndRun(bed, "WATCH a, SUBSCRIBE c");
  await moveDatabase(bed, "m0", "m1");
  const [ticket, next] = [await ticketOf(bed, old), await bind(bed, "m1")];
  const damage = [
    { database: 2 },
    { watches: [1] },
    { positions: {} },
    { subscriptions: [["constructor", "c"]] },
  ];
  for (const text of [
    "",
    "null",
    "1",
    ...damage.map((each) => JSON.stringify({ ...JSON.parse(ticket), ...each })),
  ])
    expect(await next.call(...RESUME, text)).toMatch(/^-ERR cannot resume: the ticket/);
  expect(await (await select(bed, "m1")).call(...RESUME, ticket)).toMatch(/not bound/);
  // The permissions of another database must not count for the ticket's keys.
  await next.must("SELECT", 0);
  expect(await next.call(...RESUME, ticket)).toMatch(/not bound/);
  await next.must("SELECT", 1);
  for (const rule of ["-subscribe", "-watch", "resetkeys", "resetchannels", "-get"]) {
    await bed.must("m1", `ACL SETUSER app reset on nopass +@all ~a &c ${rule}`);
    await next.must("AUTH", "app", "x");
    expect(await next.call(...RESUME, ticket)).toMatch(rule === "-get" ? /^OK/ : /^-NOPERM/);
  }
});
