// Tests the atomicity of long Lua scripts. slotmesh suspends a script that runs beyond
// `busy-reply-threshold`, so that the node can handle other work. The script must still be atomic on disk, on
// replicas, and when the cluster changes while it runs. `GATE` is a Lua loop that keeps a script running
// until the test calls `finish()`.
import { afterEach, describe, expect, test } from "bun:test";
import { fileScope, Scope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { clusterInfo, untilAgreed, untilOk } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { FakeTarget } from "../support/fake-target.ts";
import { GATE, spin, startLongScript } from "../support/long-script.ts";
import { attachReplica, replicationInfo, untilCaughtUp, untilLinked } from "../support/replication.ts";
import { encodeRequest } from "../support/resp.ts";
import { type Flags, type Server, startSlotmesh } from "../support/servers.ts";
import { listenToStream } from "../support/stream-listener.ts";
import { untilMigrationEnds } from "../support/atomic-migration.ts";

fileScope();
let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const LIMIT_MS = 20_000;
const STANDALONE = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const DURABLE = { ...STANDALONE, appendonly: "yes", appendfsync: "always", "aof-load-truncated": "no" };
/** Both keys are in slot 3300. */
const KEYS = ["{b}first", "{b}second"];
const SLOT = 3300;
const OLD = ["old", "old"];
const NEW = ["new", "new"];

const twoWrites = (between: string): string =>
  `redis.call('set', KEYS[1], 'new') ${between} redis.call('set', KEYS[2], 'new') return 1`;
const values = (client: Client): Promise<unknown> => client.ask("MGET", ...KEYS);
const writeOld = (client: Client): Promise<void> => client.ok("MSET", KEYS[0]!, "old", KEYS[1]!, "old");

async function startWithKeys(flags: Flags): Promise<[Server, Client]> {
  const server = await startSlotmesh(scope, flags);
  const client = await server.connect();
  await writeOld(client);
  return [server, client];
}

async function restart(server: Server, flags: Flags): Promise<Client> {
  await server.stop("SIGKILL");
  return (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
}

/** Lua code that publishes a message, so that a subscriber can detect when the script reaches this point. */
const SIGNAL = "redis.call('publish', 'progress', 'here')";

async function subscribe(server: Server): Promise<Client> {
  const subscriber = await server.connect();
  await subscriber.ask("SUBSCRIBE", "progress");
  return subscriber;
}

describe("the AOF", () => {
  test("contains no writes of a script that a crash interrupts", async () => {
    const [server] = await startWithKeys(DURABLE);
    await startLongScript(server, twoWrites(GATE), { keys: KEYS });
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("contains all writes of a script that was acknowledged", async () => {
    const [server] = await startWithKeys(DURABLE);
    const script = await startLongScript(server, twoWrites(GATE), { keys: KEYS });
    expect(await script.finish()).toBe(":1");
    expect(await values(await restart(server, DURABLE))).toEqual(NEW);
  });

  test("is not rewritten in the middle of a script", async () => {
    const [server] = await startWithKeys(DURABLE);
    const subscriber = await subscribe(server);
    const before = [["MULTI"], ["BGREWRITEAOF"], ["EXEC"]]; // schedules the rewrite
    await startLongScript(server, twoWrites(`${spin(500)} ${SIGNAL} ${GATE}`), { keys: KEYS, before });
    await subscriber.read();
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("does not get its first base file in the middle of a script on SHUTDOWN NOSAVE", async () => {
    const [server, client] = await startWithKeys(STANDALONE);
    await client.ok("SAVE");
    const before = [
      ["MULTI"],
      ["SET", "x", 1],
      ["SET", "y", 1],
      ["CONFIG", "SET", "appendonly", "yes"],
      ["EXEC"],
    ];
    await startLongScript(server, twoWrites(GATE), { keys: KEYS, before });
    client.write(encodeRequest(["SHUTDOWN", "NOSAVE", "FORCE"]));
    await server.child.exited;
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("gets one transaction when redis.set_repl excludes some writes from replication", async () => {
    const [server, client] = await startWithKeys(DURABLE);
    await client.ask("EVAL", twoWrites("redis.set_repl(redis.REPL_AOF)"), 2, ...KEYS);
    const aof = await Bun.file(`${server.dir}/appendonlydir/appendonly.aof.1.incr.aof`).text();
    const unit = [["MULTI"], ["set", KEYS[0]!, "new"], ["set", KEYS[1]!, "new"], ["EXEC"]];
    expect(aof).toEndWith(Buffer.concat(unit.map(encodeRequest)).toString());
  });
});

describe("a replica", () => {
  test("receives a long script as one transaction, without the writes that redis.set_repl excludes", async () => {
    const [server] = await startWithKeys(STANDALONE);
    const stream = await listenToStream(scope, server);
    const excluded = `redis.set_repl(redis.REPL_NONE) ${GATE} redis.call('set', 'local', 1) redis.set_repl(redis.REPL_ALL)`;
    await (await startLongScript(server, twoWrites(excluded), { keys: KEYS })).finish();
    const unit = [["MULTI"], ["set", KEYS[0]!, "new"], ["set", KEYS[1]!, "new"], ["EXEC"]];
    const received = (await stream.next()).replaceAll(encodeRequest(["PING"]).toString(), "");
    expect(received).toBe(Buffer.concat(unit.map(encodeRequest)).toString());
  });

  test("has no writes of a script that was running when its master was killed", async () => {
    const [master] = await startWithKeys(STANDALONE);
    const replica = await attachReplica(await startSlotmesh(scope, STANDALONE), master);
    await startLongScript(master, twoWrites(GATE), { keys: KEYS });
    await master.stop("SIGKILL");
    await eventually(
      async () => (await replicationInfo(replica)).get("master_link_status") === "down",
      LIMIT_MS,
    );
    expect(await values(replica)).toEqual(OLD);
  });

  test("does not receive a snapshot taken in the middle of a script", async () => {
    const [master, client] = await startWithKeys({ ...STANDALONE, "repl-diskless-sync-delay": 1000 });
    const [replica, subscriber] = [
      await (await startSlotmesh(scope, STANDALONE)).connect(),
      await subscribe(master),
    ];
    await replica.ok("REPLICAOF", "127.0.0.1", master.port);
    await eventually(async () => (await replicationInfo(client)).get("connected_slaves") === "1", LIMIT_MS);
    const before = [["CONFIG", "SET", "repl-diskless-sync-delay", 0]];
    const increments = `redis.call('incr', 'n') ${spin(700)} ${SIGNAL} ${GATE} redis.call('incr', 'n')`;
    const script = await startLongScript(master, increments, { before });
    await subscriber.read();
    expect(String(await replica.ask("GET", "n"))).not.toBe("1");
    await script.finish();
    await untilCaughtUp(client, replica);
    expect(await replica.ask("GET", "n")).toBe("2");
  });

  test.each([
    ["the replication stream", {}],
    ["a full sync", { "repl-backlog-size": 16_384 }],
  ])("applies %s only after its own long script has ended", async (_, flags) => {
    const [master, client] = await startWithKeys({ ...STANDALONE, ...flags });
    const server = await startSlotmesh(scope, STANDALONE);
    const replica = await attachReplica(server, master);
    await untilCaughtUp(client, replica);
    const readTwice = `local a = redis.call('get', KEYS[1]) ${GATE} return a .. ' ' .. tostring(redis.call('get', KEYS[2]))`;
    const script = await startLongScript(server, readTwice, { keys: KEYS });
    await client.ok("MSET", KEYS[0]!, "new", KEYS[1]!, "new");
    expect(await client.ask("WAIT", 1, 200)).toBe(0);
    await client.pipeline([
      ["CLIENT", "KILL", "TYPE", "replica"],
      ["SET", "long", "x".repeat(200_000)],
    ]);
    await client.ask("WAIT", 1, 1200); // gives the replica time to reconnect
    expect(await script.finish()).toBe("$7\r\nold old");
    await untilCaughtUp(client, replica);
    expect(await replica.ask("DEBUG", "DIGEST")).toBe(await client.ask("DEBUG", "DIGEST"));
  });

  test("does not expire its own keys while its long script runs", async () => {
    const [master] = await startWithKeys(STANDALONE);
    const server = await startSlotmesh(scope, { ...STANDALONE, "replica-read-only": "no" });
    await attachReplica(server, master);
    const script = `redis.call('set', 'own', 1, 'px', 50) ${spin(400)} ${GATE} return redis.call('exists', 'own')`;
    expect(await (await startLongScript(server, script)).finish()).toBe(":1");
  });
});

test("WAIT after a long script covers the script's writes", async () => {
  const [master] = await startWithKeys(STANDALONE);
  const replica = await startSlotmesh(scope, STANDALONE);
  const client = await master.connect();
  await untilCaughtUp(client, await attachReplica(replica, master));
  await client.ok("CONFIG", "SET", "busy-reply-threshold", 20);
  expect(await client.ask("WAIT", 1, LIMIT_MS)).toBe(1);
  replica.child.kill("SIGSTOP");
  scope.defer(() => replica.child.kill("SIGCONT"));
  await client.ask("EVAL", twoWrites(spin(100)), 2, ...KEYS);
  expect(await client.ask("WAIT", 1, 100)).toBe(0);
});

test("a script waits for MIGRATE, even for keys that it does not declare", async () => {
  const [server, client] = await startWithKeys(STANDALONE);
  const target = await FakeTarget.start(scope);
  const migrated = (await server.connect()).ask("MIGRATE", "127.0.0.1", target.port, KEYS[1]!, 0, LIMIT_MS);
  await target.untilReceived(2);
  const script = `redis.call('set', KEYS[1], 'new') redis.call('set', '${KEYS[1]}', 'new') return 1`;
  const reply = (await server.connect()).ask("EVAL", script, 1, KEYS[0]!);
  await eventually(async () => (await client.text("CLIENT", "LIST")).includes("cmd=eval"), LIMIT_MS);
  target.write("+OK\r\n+OK\r\n");
  expect([await migrated, await reply, await values(client)]).toEqual(["OK", 1, NEW]);
});

describe("in a cluster", () => {
  const FLAGS = { "repl-diskless-sync-delay": 0, "cluster-node-timeout": 15_000 };

  /**
   * Starts a cluster of masters. Each entry of `slotsOfOthers` adds a node that owns the given slot, or no
   * slot if the entry is undefined. The first node owns all other slots, including the slot of `KEYS`.
   */
  async function startMasters(slotsOfOthers: readonly (number | undefined)[]): Promise<Server[]> {
    const servers = await Promise.all([0, ...slotsOfOthers].map(() => startSlotmesh(scope, FLAGS)));
    const [first, ...others] = await Promise.all(servers.map((server) => server.connect()));
    const owned = slotsOfOthers.filter((slot) => slot !== undefined);
    await first!.ok("CLUSTER", "ADDSLOTSRANGE", owned.length, 16_383);
    for (const [i, other] of others.entries()) {
      if (slotsOfOthers[i] !== undefined) await other.ok("CLUSTER", "ADDSLOTS", slotsOfOthers[i]);
      await other.ok("CLUSTER", "MEET", "127.0.0.1", servers[0]!.port);
    }
    const ports = servers.map(({ port }) => port);
    await untilAgreed(ports);
    await untilOk(ports);
    await writeOld(first!);
    return servers;
  }

  /** Returns Lua code that loops until the reply of a CLUSTER subcommand contains `text`. */
  const untilSeen = (subcommand: string, text: string): string =>
    `while not redis.call('cluster', '${subcommand}'):find('${text}', 1, true) do for i = 1, 100000 do end end`;

  /**
   * A request that lowers the node timeout, so that a dead peer is detected quickly. The request is sent in
   * the same pipeline as the script, so that the cluster is still up when the script starts.
   */
  const before = [["CONFIG", "SET", "cluster-node-timeout", 500]];
  const UNTIL_DOWN = `${GATE} ${untilSeen("info", "cluster_state:fail")}`;

  test("a script that has written finishes although another shard goes down", async () => {
    const [server, other] = await startMasters([0]);
    const script = await startLongScript(server!, twoWrites(UNTIL_DOWN), { keys: KEYS, before });
    await other!.stop("SIGKILL");
    expect(await script.finish()).toBe(":1");
    expect((await clusterInfo(server!.port))["cluster_state"]).toBe("fail");
    const client = await server!.connect();
    await client.ok("CONFIG", "SET", "cluster-allow-reads-when-down", "yes");
    expect(await values(client)).toEqual(NEW);
  });

  test("a script's first write is rejected once the cluster is down", async () => {
    const [server, other] = await startMasters([0]);
    const script = await startLongScript(server!, `${UNTIL_DOWN} ${twoWrites("")}`, { keys: KEYS, before });
    await other!.stop("SIGKILL");
    expect(await script.finish()).toContain("while the cluster is down");
  });

  test("a script keeps its keys when their slot is lost while the node is in the minority", async () => {
    const [server, other] = await startMasters([0]);
    const [newOwner, subscriber] = [await other!.connect(), await subscribe(server!)];
    const take = [
      ["CLUSTER", "SETSLOT", SLOT, "NODE", await newOwner.text("CLUSTER", "MYID")],
      ["CLUSTER", "BUMPEPOCH"],
    ];
    // A node normally deletes the keys of a lost slot after two seconds, so keep the script running for
    // longer.
    const untilLost = `${untilSeen("nodes", `1-${SLOT - 1} `)} ${spin(3000)}`;
    const check = "if redis.call('get', KEYS[1]) ~= 'new' then return 0 end";
    const between = `${untilSeen("info", "cluster_state:fail")} ${SIGNAL} ${untilLost} ${check}`;
    const script = await startLongScript(server!, twoWrites(between), { keys: KEYS, before });
    other!.child.kill("SIGSTOP");
    scope.defer(() => other!.child.kill("SIGCONT"));
    await subscriber.read();
    const taken = newOwner.pipeline(take);
    other!.child.kill("SIGCONT");
    await taken;
    expect(await script.finish()).toBe(":1");
  });

  test("an atomic slot migration never moves half of a script", async () => {
    const [server, other] = await startMasters([0]);
    const [client, target] = [await server!.connect(), await other!.connect()];
    const migrate = [
      "CLUSTER",
      "MIGRATESLOTS",
      "SLOTSRANGE",
      SLOT,
      SLOT,
      "NODE",
      await target.text("CLUSTER", "MYID"),
    ];
    const increments = `redis.call('incr', '{b}n') ${spin(400)} ${GATE} return redis.call('incr', '{b}n')`;
    const script = await startLongScript(server!, increments, { keys: KEYS, before: [migrate] });
    expect(await script.finish()).toBe(":2");
    if ((await untilMigrationEnds(client))["state"] !== "success") {
      await client.ok(...migrate);
      expect((await untilMigrationEnds(client))["state"]).toBe("success");
    }
    expect(await target.ask("GET", "{b}n")).toBe("2");
  });

  test("a master that is demoted during a script does not acknowledge the script, and discards its writes", async () => {
    const [master, server] = await startMasters([undefined]);
    const [client, replica] = [await master!.connect(), await server!.connect()];
    await replica.ok("CLUSTER", "REPLICATE", await client.text("CLUSTER", "MYID"));
    await untilLinked(replica);
    await untilAgreed([master!.port, server!.port]);
    await untilCaughtUp(client, replica);
    const script = await startLongScript(
      master!,
      twoWrites(`${GATE} ${untilSeen("nodes", "myself,slave")} ${spin(300)}`),
      {
        keys: KEYS,
      },
    );
    await replica.ok("CLUSTER", "FAILOVER", "TAKEOVER");
    expect(await script.finish()).toStartWith("-UNBLOCKED");
    expect(await values(replica)).toEqual(OLD);
    await untilLinked(client);
    await client.ok("READONLY");
    expect(await values(client)).toEqual(OLD);
  });
});
