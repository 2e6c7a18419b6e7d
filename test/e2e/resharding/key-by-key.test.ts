// Tests the key-by-key moves of `rebalance`, `add-node` and `drain` between slotmesh and redis-server 7.0. The
// first tests share a cluster and run in order.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { ask } from "../../support/client.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import { type Master, MASTER_FLAGS, MixedMasters } from "../../support/clusters/mixed-masters.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { freePort } from "../../support/ports.ts";
import { longTest } from "../../support/repetitions.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const SLOTS = [0, 1, 100, 200, 299];
const keyIn = (slot: number): string => `{${tagsFor([slot], "extra:")[0]}}`;

describe("between slotmesh and redis-server", () => {
  let cluster: MixedMasters;
  let ours: Master, redis: Master;

  beforeAll(async () => {
    cluster = await MixedMasters.start(scope, [
      startRedis7(scope, MASTER_FLAGS),
      startSlotmesh(scope, MASTER_FLAGS),
      startRedis7(scope, MASTER_FLAGS),
    ]);
    [ours, redis] = cluster.masters as [Master, Master];
    await cluster.addData(SLOTS);
  });

  test("the plan marks the moves, and known obstacles are reported before anything moves", async () => {
    expect(await cluster.run("rebalance", "--dry-run")).toMatch(
      /slots with .* \(key by key\)\n.*ASK.*\nexit 0/,
    );
    await ours.client.must("HSET", `${keyIn(5)}\n`, "field", 1);
    await ours.client.must("HEXPIRE", `${keyIn(5)}\n`, 3600, "FIELDS", 1, "field");
    expect(await cluster.run(...cluster.allTo(redis))).toMatch(/}\\x0a" on .* has expiring fields.*\nexit 1/);
    await ours.client.must("DEL", `${keyIn(5)}\n`);
    await ours.client.ok("CONFIG", "SET", "cluster-write-acks", 1);
    expect(await cluster.run(...cluster.allTo(redis))).toMatch(
      /0 replicas and cluster-write-acks 1.*\nexit 1/,
    );
    await ours.client.ok("CONFIG", "SET", "cluster-write-acks", 0);
    expect(await cluster.slots()).toEqual(["0-299", ""]);
  });

  test("a slot that only one end has open is refused", async () => {
    await ours.client.ok("CLUSTER", "SETSLOT", 7, "MIGRATING", redis.id);
    expect(await cluster.run("rebalance", "--yes")).toMatch(/slot 7 of .* --cluster fix .*\nexit 1/);
    await ours.client.ok("CLUSTER", "SETSLOT", 7, "STABLE");
  });

  test("a target that fills up leaves one slot open, and no key is lost", async () => {
    const used = Number(/used_memory:(\d+)/.exec(await redis.client.text("INFO", "memory"))![1]);
    await ours.client.mustAll(
      Array.from({ length: 12 }, (_, i) => ["SET", keyIn(1) + i, Buffer.alloc(1 << 20)]),
    );
    const child = cluster.begin(...cluster.allTo(redis).filter((word) => word !== "--yes"));
    await child.waitForOutput("(yes/no)");
    await redis.client.ok("CONFIG", "SET", "maxmemory", used + (6 << 20)); // after the capacity check
    child.writeInput("yes\n");
    const { code, output } = await child.exited;
    expect(output).toMatch(/OOM.*\nLeft open.*: slot 1\.\nMoved so far: 1 of .*more free memory/);
    expect(code).toBe(1);
    expect(await cluster.slots()).toEqual([`1-299 [1->-${redis.id}]`, `0 [1-<-${ours.id}]`]);
    await cluster.expectData();
    await redis.client.ok("CONFIG", "SET", "maxmemory", 0);
  });

  test("the watcher leaves a slot alone that it has not opened", async () => {
    const child = cluster.begin("rebalance", "--watch", "--yes");
    await child.waitForOutput(/Waiting: slot 1 of .* has an unfinished key-by-key migration/);
    await child.stop("SIGKILL");
  });

  test("the next run finishes the open slot, and Ctrl-C leaves no slot open", async () => {
    expect(await cluster.run("rebalance", "--dry-run")).toContain(
      "Finish the interrupted migration of 1 slot",
    );
    // A key that is in flight to a silent server delays the command's MIGRATE until that server closes.
    const silent = Bun.listen({ hostname: "127.0.0.1", port: await freePort(), socket: { data() {} } });
    scope.defer(() => silent.stop(true));
    const [key] = (await ours.client.ask("KEYS", `${keyIn(1)}*`)) as [string];
    const copying = ask(ours, "MIGRATE", "127.0.0.1", `${silent.port}`, key, "0", "600000", "COPY");
    await eventually(async () => /blocked_clients:1/.test(await ours.client.text("INFO", "clients")));
    await ours.client.ok("CONFIG", "RESETSTAT");
    const child = cluster.begin(...cluster.allTo(redis));
    await eventually(async () => (await ours.client.text("INFO", "commandstats")).includes("memory|usage"));
    child.kill("SIGINT");
    await child.waitForOutput("Finishing: 1 slot");
    silent.stop(true);
    expect(await copying).toContain("IOERR");
    const { code, output } = await child.exited;
    expect(code).toBe(130);
    // On a stalled machine, the command stops waiting and reports the slot.
    if (!output.includes("still open")) expect(await cluster.slots()).toEqual(["2-299", "0-1"]);
    await eventually(() => cluster.expectData().then(() => true), "no key is in flight");
  });

  test("all slots move in both directions under load, and an emptied master may become a replica", async () => {
    const load = new ClusterLoad({ ports: [cluster.bystander.port], clients: 2, slots: SLOTS });
    scope.defer(() => load.close());
    await load.start();
    expect(await cluster.run(...cluster.allTo(redis))).toEndWith("exit 0");
    expect(await cluster.slots()).toEqual(["", "0-299"]);
    await cluster.expectData();
    expect(await redis.client.ask("STRLEN", `${keyIn(1)}11`)).toBe(1 << 20);
    await redis.client.ok("CONFIG", "SET", "cluster-allow-replica-migration", "yes");
    expect(await cluster.run(...cluster.allTo(ours))).toEndWith("exit 0");
    expect(await load.stop()).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0 });
    expect(await redis.client.text("INFO", "replication")).toContain("role:slave");
    await eventually(async () => (await redis.client.text("INFO", "replication")).includes("link_status:up"));
    await cluster.expectData();
  });
});

longTest(
  "add-node and drain work with TLS and a narrow user, and name a missing permission first",
  async () => {
    const tls = new TestCa(tempDir(scope)).issue();
    const rules =
      "~* +cluster +info +ping +migrate +select +asking +@read +@write -restore-asking +acl +function";
    const config = ["user default off", `user ops on >secret ${rules}`];
    const flags = { ...MASTER_FLAGS, "tls-cluster": "yes" };
    const options = { tls, config, username: "ops", password: "secret" };
    const access = [...tls.cliArgs, "--user", "ops", "--pass", "secret"];
    const added = await startSlotmesh(scope, flags, options);
    const cluster = await MixedMasters.start(
      scope,
      [startRedis7(scope, flags, options), startRedis7(scope, flags, options)],
      access,
    );
    await cluster.addData(SLOTS);
    const owner = cluster.masters[0]!;
    const add = ["add-node", added.port, "--yes", ...cluster.weightsFor(owner.port, added.port)];
    const refused = await cluster.run(...add);
    expect(refused).toMatch(/denies RESTORE-ASKING, so no slots were moved.*\nexit 1/);
    for (const client of [await added.connect(), owner.client])
      await client.ok("ACL", "SETUSER", "ops", "+restore-asking");
    expect(await cluster.run(...add)).toMatch(/Moved 150 slots.*\nexit 0/);
    expect(await (await added.connect()).ask("DBSIZE")).toBeGreaterThan(0);
    expect(await cluster.run("drain", added.port, "--yes", ...cluster.weightsFor(owner.port))).toMatch(
      /was removed.*\nexit 0/,
    );
    await cluster.expectData();
  },
);

test("a target with snapshots has saved the keys when the command ends", async () => {
  const cluster = await MixedMasters.start(scope, [
    startRedis7(scope, MASTER_FLAGS),
    startSlotmesh(scope, MASTER_FLAGS),
    startRedis7(scope, { ...MASTER_FLAGS, save: "3600 1" }),
  ]);
  await cluster.addData(SLOTS);
  const redis = cluster.masters[1]!;
  expect(await cluster.run(...cluster.allTo(redis))).toEndWith("exit 0");
  expect(await redis.client.ask("DBSIZE")).toBeGreaterThan(0);
  expect(await redis.client.text("INFO", "persistence")).toContain("rdb_changes_since_last_save:0\r");
});

test("a target with snapshots saves the keys that have moved before a failure", async () => {
  const cluster = await MixedMasters.start(scope, [
    startRedis7(scope, MASTER_FLAGS),
    startSlotmesh(scope, MASTER_FLAGS),
    startRedis7(scope, { ...MASTER_FLAGS, save: "3600 1", "proto-max-bulk-len": "1mb" }),
  ]);
  await cluster.addData(SLOTS);
  const [ours, redis] = cluster.masters as [Master, Master];
  const child = cluster.begin(...cluster.allTo(redis).filter((word) => word !== "--yes"));
  await child.waitForOutput("(yes/no)");
  await ours.client.ok("SET", keyIn(200), crypto.getRandomValues(Buffer.alloc(2 << 20)));
  child.writeInput("yes\n");
  expect((await child.exited).code).toBe(1);
  expect(await redis.client.ask("DBSIZE")).toBeGreaterThan(0);
  expect(await redis.client.text("INFO", "persistence")).toContain("rdb_changes_since_last_save:0\r");
});
