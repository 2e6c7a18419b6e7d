// An interrupted MIGRATE leaves a key on both masters. The target's duplicate must never undo a write on the source.
import { expect } from "bun:test";
import { payload } from "../../../support/rdb/rdbforms.ts";
import { PORT } from "../connection.ts";
import { cut } from "../steps.ts";
import { fillSlot, follow, KEYS, openSlot, SLOT } from "./support/key-migration.ts";
import { bedScenario, DURABLE, keyIn, type Layout, type Testbed } from "./support/testbed.ts";

const LAYOUT: Layout = { replicas: [1, 1, 0], directives: DURABLE };
/** The slow route to the target must not start a failover. */
const PATIENT: Layout = { replicas: [0, 0, 0], directives: { "cluster-node-timeout": 5000 } };
const [KEY, OTHER_KEY] = [keyIn(SLOT, 0), keyIn(SLOT, 1)];

const migrate = (bed: Testbed, from: string, timeoutMs: number, ...options: string[]): Promise<unknown> =>
  bed
    .server(from)
    .connect()
    .call("MIGRATE", bed.server("m1").host, PORT, KEY, 0, timeoutMs, ...options);

async function open(bed: Testbed): Promise<void> {
  await fillSlot(bed);
  await openSlot(bed, "m0", "m1");
}

/** Kills the source when the target has stored `KEY`. */
async function crashDuringMigrate(bed: Testbed): Promise<void> {
  await open(bed);
  void migrate(bed, "m0", 5000);
  await bed.until(() => bed.keyCount("m1", SLOT) === 1, 1000);
  bed.kill("m0");
}

async function failOverDuringMigrate(bed: Testbed): Promise<void> {
  await crashDuringMigrate(bed);
  await bed.until(() => bed.isMaster("r0a"), 20_000);
  await bed.untilAgreed(20_000);
  expect([bed.keyCount("r0a", SLOT), bed.keyCount("m1", SLOT)]).toEqual([KEYS, 1]);
}

/** Delays what the source sends on its open connections to the target's client port. */
function delayRequests(bed: Testbed, delayMs: number): void {
  for (const socket of bed.sim.network.sockets) {
    const isToTarget = socket.remoteAddress === bed.server("m1").host && socket.remotePort === PORT;
    if (isToTarget && socket.localAddress === bed.server("m0").host) socket.extraDelayMs = delayMs;
  }
}

/** Makes a MIGRATE of `KEY` time out, with its RESTORE still on the way. */
async function delayRestore(bed: Testbed): Promise<void> {
  await open(bed);
  await bed.server("m0").must("MIGRATE", bed.server("m1").host, PORT, OTHER_KEY, 0, 1000);
  delayRequests(bed, 2000);
  expect(await migrate(bed, "m0", 100, "REPLACE")).toMatch(/^-IOERR/);
}

for (const request of [
  ["DEL", KEY],
  ["RENAME", KEY, OTHER_KEY],
  ["PEXPIRE", KEY, "1"],
  ["EVAL", "return redis.call('DEL', KEYS[1])", "1", KEY],
])
  bedScenario(`${request[0]} on the source's promoted replica is not undone`, LAYOUT, async (bed) => {
    await failOverDuringMigrate(bed);
    expect(String(await follow(bed, "r0a", ...request))).toMatch(/^(1|OK)$/);
    await bed.sim.sleep(10);
    expect(await follow(bed, "r0a", "GET", KEY)).toBeNull();
    expect(bed.keyCount("r1a", SLOT)).toBe(0);
  });

bedScenario(
  "a transaction on a restarted source is not undone",
  { ...LAYOUT, replicas: [0, 0, 0] },
  async (bed) => {
    await crashDuringMigrate(bed);
    bed.restart("m0");
    await bed.cluster.retry(bed.server("m0"), "GET", KEY);
    const replies = await bed
      .server("m0")
      .connect()
      .pipeline([["MULTI"], ["DEL", KEY], ["EXEC"]]);
    expect(replies[2]).toEqual([1]);
    expect(await follow(bed, "m0", "GET", KEY)).toBeNull();
  },
);

bedScenario("the deletion of a duplicate waits for the target's replica", LAYOUT, async (bed) => {
  await failOverDuringMigrate(bed);
  bed.pause("r1a");
  const deletion = bed.server("r0a").connect().call("DEL", KEY);
  expect(await Promise.race([deletion, bed.sim.sleep(500)])).toBeUndefined();
  bed.resume("r1a");
  expect(await deletion).toBe(1);
});

bedScenario("a delayed RESTORE does not undo a deletion on the source", PATIENT, async (bed) => {
  await delayRestore(bed);
  expect(await follow(bed, "m0", "DEL", KEY)).toBe(1);
  await bed.sim.sleep(3000);
  expect(await follow(bed, "m0", "GET", KEY)).toBeNull();
  expect(await follow(bed, "m0", "GET", OTHER_KEY)).toBe("1");
});

bedScenario("a delayed RESTORE does not undo a write after the repeated MIGRATE", PATIENT, async (bed) => {
  await delayRestore(bed);
  expect(await migrate(bed, "m0", 1000)).toBe("OK");
  expect(await follow(bed, "m0", "SET", KEY, "new")).toBe("OK");
  await bed.sim.sleep(3000);
  expect(await follow(bed, "m0", "GET", KEY)).toBe("new");
});

bedScenario("a delayed DISCARD does not delete a key that has moved meanwhile", PATIENT, async (bed) => {
  await open(bed);
  expect(await migrate(bed, "m0", 1000, "COPY")).toBe("OK");
  await bed.must("m0", `SET ${OTHER_KEY} fenced`);
  void bed.server("m0").connect().call("APPEND", KEY, "");
  await bed.until(() => [...bed.server("m1").node!.clients.all()].some(({ isWatching }) => isWatching), 1000);
  delayRequests(bed, 2000);
  await bed.sim.sleep(50);
  // The next MIGRATE needs a connection without the delay.
  await bed.must("m1", `CLIENT KILL ID ${await migrateClientId(bed)}`);
  await bed.sim.sleep(50);
  expect(await migrate(bed, "m0", 1000, "REPLACE")).toBe("OK");
  await bed.sim.sleep(3000);
  expect(await follow(bed, "m0", "GET", KEY)).toBe("0");
});

async function migrateClientId(bed: Testbed): Promise<string> {
  return /id=(\d+) .*name=slotmesh-migrate-/.exec(String(await bed.must("m1", "CLIENT LIST")))![1]!;
}

bedScenario("the target rejects the MIGRATE connection of a replaced master", LAYOUT, async (bed) => {
  await failOverDuringMigrate(bed);
  const { id } = bed.server("m0");
  const replies = await bed
    .server("m1")
    .connect()
    .pipeline([
      ["CLIENT", "SETNAME", `slotmesh-migrate-${id}-0`],
      ["RESTORE-ASKING", OTHER_KEY, 0, payload([0, 1, 120]), "REPLACE"],
      ["CLUSTER", "SYNCSLOTS", "DISCARD", id, SLOT, KEY],
    ]);
  expect(replies.slice(1)).toEqual(
    Array(2).fill("-TRYAGAIN The source of the migration does not own the slot"),
  );
});

bedScenario(
  "while the target is unreachable, only writes to the slot fail",
  { replicas: [0, 0, 0], spares: 1 },
  async (bed) => {
    await fillSlot(bed);
    await openSlot(bed, "m0", "s0");
    await bed.server("m0").must("MIGRATE", bed.server("s0").host, PORT, KEY, 0, 1000, "COPY");
    const heal = cut(bed.sim, [bed.server("m0")], [bed.server("s0")]);
    const deletion = bed.server("m0").connect().call("DEL", KEY);
    expect(await bed.must("m0", `GET ${KEY}`)).toBe("0");
    expect(await bed.must("m0", `SET ${keyIn(SLOT + 1, 0)} 1`)).toBe("OK");
    expect(await deletion).toMatch(/^-TRYAGAIN/);
    heal();
    expect(await bed.cluster.retry(bed.server("m0"), "DEL", KEY)).toBe(1);
    expect(await follow(bed, "m0", "GET", KEY)).toBeNull();
  },
);

bedScenario("a target that denies access blocks no write, and the source logs it", PATIENT, async (bed) => {
  await open(bed);
  expect(await migrate(bed, "m0", 1000, "COPY")).toBe("OK");
  await bed.must("m1", "ACL SETUSER default -cluster|syncslots");
  expect(await bed.must("m0", `DEL ${KEY}`)).toBe(1);
  expect(bed.logged("m0", "may reappear")).toHaveLength(1);
});

bedScenario("both connections log in to a target with a password", PATIENT, async (bed) => {
  await open(bed);
  await bed.must("m0", "CONFIG SET masterauth secret");
  await bed.must("m1", "CONFIG SET requirepass secret");
  expect(await migrate(bed, "m0", 1000, "AUTH", "wrong")).toMatch(/replied with error: WRONGPASS/);
  expect(await migrate(bed, "m0", 1000, "COPY", "AUTH", "secret")).toBe("OK");
  expect(await bed.must("m0", `DEL ${KEY}`)).toBe(1);
  expect(bed.keyCount("m1", SLOT)).toBe(0);
});
