// A node suspends a script that runs beyond `busy-reply-threshold`, so that it can handle other work. These
// scenarios check that the script stays atomic for replicas and while the cluster changes.
import { describe, expect } from "bun:test";
import { encodeRequest, type Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  attachReplica,
  GATE,
  luaSpin,
  luaWhile,
  migrateSlot,
  scenario,
  startCluster,
  startLongScript,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilLogged,
  untilMigrationEnds,
  whilePaused,
} from "../steps.ts";

const KEYS = ["{b}first", "{b}second"] as const;
/** The slot of `KEYS`. */
const SLOT = 3300;
const OLD = ["old", "old"];
const NEW = ["new", "new"];

const twoWrites = (between: string): string =>
  `redis.call('set', KEYS[1], 'new') ${between} redis.call('set', KEYS[2], 'new') return 1`;
const values = (server: Server): Promise<Plain> => server.call("MGET", ...KEYS);
const setBoth = (server: Server, value: string): Promise<Plain> =>
  server.must("MSET", KEYS[0], value, KEYS[1], value);

describe("a replica", () => {
  async function startMaster(sim: Simulation, directives?: Directives): Promise<Server> {
    const master = await startStandalone(sim, 1, directives);
    await setBoth(master, "old");
    return master;
  }

  /** Sends PSYNC. Returns a function that returns the bytes received since its last call, without PINGs. */
  function listenToStream(sim: Simulation, master: Server): () => string {
    const chunks: Uint8Array[] = [];
    const request = encodeRequest(["PSYNC", "?", -1]);
    const ignore = (): void => {};
    sim.network.connect(master.host, PORT, undefined, {
      open: (socket) => void socket.write(request, 0, request.length),
      data: (_socket, chunk) => void chunks.push(chunk),
      drain: ignore,
      end: ignore,
      close: ignore,
      error: ignore,
    });
    return () =>
      Buffer.concat(chunks.splice(0))
        .toString()
        .replaceAll(encodeRequest(["PING"]).toString(), "");
  }

  scenario(
    "receives a long script as one transaction, without the writes that redis.set_repl excludes",
    async (sim) => {
      const master = await startMaster(sim);
      const takeStream = listenToStream(sim, master);
      await sim.sleep(500);
      await setBoth(master, "old"); // the first write of a stream is preceded by SELECT
      await sim.sleep(500);
      expect(takeStream()).toContain("MSET");
      const excluded = `redis.set_repl(redis.REPL_NONE) ${GATE} redis.call('set', 'local', 1) redis.set_repl(redis.REPL_ALL)`;
      await (await startLongScript(sim, master, twoWrites(excluded), KEYS)).finish();
      await sim.sleep(500);
      const transaction = [["MULTI"], ["set", KEYS[0], "new"], ["set", KEYS[1], "new"], ["EXEC"]];
      expect(takeStream()).toBe(Buffer.concat(transaction.map(encodeRequest)).toString());
    },
  );

  scenario("has no writes of a script that was running when its master was killed", async (sim) => {
    const master = await startMaster(sim);
    const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
    await startLongScript(sim, master, twoWrites(GATE), KEYS);
    master.kill();
    await untilInfo(sim, replica, "replication", "master_link_status", "down");
    expect(await values(replica)).toEqual(OLD);
  });

  scenario("does not receive a snapshot taken in the middle of a script", async (sim) => {
    const master = await startMaster(sim, { "repl-diskless-sync-delay": 1000 });
    const replica = await startStandalone(sim, 2);
    await replica.must("REPLICAOF", master.host, PORT);
    await untilInfo(sim, master, "replication", "connected_slaves", "1");
    const increments = `redis.call('incr', 'n') ${GATE} redis.call('incr', 'n')`;
    const script = await startLongScript(
      sim,
      master,
      increments,
      [],
      [["CONFIG", "SET", "repl-diskless-sync-delay", 0]],
    );
    await sim.sleep(1500);
    expect(await replica.call("GET", "n")).toStartWith("-MASTERDOWN");
    await script.finish();
    await untilCaughtUp(sim, replica, master);
    expect(await replica.call("GET", "n")).toBe("2");
  });

  for (const [what, directives] of [
    ["the replication stream", {}],
    ["a full sync", { "repl-backlog-size": 16_384 }],
  ] as const)
    scenario(`applies ${what} only after its own long script has ended`, async (sim) => {
      const master = await startMaster(sim, directives);
      const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
      const readTwice = `local first = redis.call('get', KEYS[1]) ${GATE} return { first, redis.call('get', KEYS[2]) }`;
      const script = await startLongScript(sim, replica, readTwice, KEYS);
      await setBoth(master, "new");
      expect(await master.call("WAIT", 1, 200)).toBe(0);
      await master.connect().mustAll([
        ["CLIENT", "KILL", "TYPE", "replica"],
        ["SET", "long", "x".repeat(200_000)],
      ]);
      await sim.sleep(1500); // long enough for the replica to reconnect
      expect(await script.finish()).toEqual(OLD);
      await untilCaughtUp(sim, replica, master);
      expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.must("DEBUG", "DIGEST"));
    });

  scenario("does not expire its own keys while its long script runs", async (sim) => {
    const replica = await startStandalone(sim, 2, { "replica-read-only": "no" });
    await attachReplica(sim, replica, await startMaster(sim));
    const text = `redis.call('set', 'own', 1, 'px', 50) ${luaSpin(400)} ${GATE} return redis.call('exists', 'own')`;
    expect(await (await startLongScript(sim, replica, text)).finish()).toBe(1);
  });
});

describe("in a cluster", () => {
  /** Starts two nodes: two masters, or one master and its replica. The first node has `KEYS`. */
  async function startPair(sim: Simulation, masters = 2): Promise<[Server, Server]> {
    const cluster = await startCluster(sim, {
      masters,
      replicas: 2 - masters,
      directives: { "cluster-node-timeout": 2000 },
    });
    await setBoth(cluster.servers[0]!, "old");
    await cluster.untilHealthy();
    return cluster.servers as [Server, Server];
  }

  /** Returns Lua code that computes until the reply of a CLUSTER subcommand contains `text`. */
  const untilSeen = (subcommand: string, text: string): string =>
    luaWhile(`not redis.call('cluster', '${subcommand}'):find('${text}', 1, true)`);
  const UNTIL_DOWN = untilSeen("info", "cluster_state:fail");

  scenario("a script that has written finishes although another shard goes down", async (sim) => {
    const [server, other] = await startPair(sim);
    const script = await startLongScript(sim, server, twoWrites(UNTIL_DOWN), KEYS);
    other.kill();
    expect(await script.finish()).toBe(1);
    expect(await server.call("CLUSTER", "INFO")).toContain("cluster_state:fail");
    await server.must("CONFIG", "SET", "cluster-allow-reads-when-down", "yes");
    expect(await values(server)).toEqual(NEW);
  });

  scenario("a script's first write is rejected once the cluster is down", async (sim) => {
    const [server, other] = await startPair(sim);
    const script = await startLongScript(sim, server, `${UNTIL_DOWN} ${twoWrites("")}`, KEYS);
    other.kill();
    expect(await script.finish()).toContain("while the cluster is down");
  });

  scenario(
    "a script keeps its keys when their slot is lost while the node is in the minority",
    async (sim) => {
      const [server, other] = await startPair(sim);
      // A node normally deletes the keys of a lost slot after two seconds, so the script runs for longer.
      const untilLost = `${untilSeen("nodes", `0-${SLOT - 1} `)} ${luaSpin(3000)}`;
      const check = "if redis.call('get', KEYS[1]) ~= 'new' then return 0 end";
      const between = `${UNTIL_DOWN} redis.log(redis.LOG_NOTICE, 'in the minority') ${untilLost} ${check}`;
      const script = await startLongScript(sim, server, twoWrites(between), KEYS);
      await whilePaused(other, () => untilLogged(sim, server, "in the minority"));
      await other.connect().mustAll([
        ["CLUSTER", "SETSLOT", SLOT, "NODE", other.id],
        ["CLUSTER", "BUMPEPOCH"],
      ]);
      expect(await script.finish()).toBe(1);
    },
  );

  scenario("an atomic slot migration never moves half of a script", async (sim) => {
    const [source, target] = await startPair(sim);
    const migrate = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", target.id];
    const increments = `redis.call('incr', '{b}n') ${luaSpin(400)} ${GATE} return redis.call('incr', '{b}n')`;
    const script = await startLongScript(sim, source, increments, KEYS, [migrate]);
    expect(await script.finish()).toBe(2);
    if ((await untilMigrationEnds(sim, source))["state"] !== "success")
      await migrateSlot(sim, source, target, SLOT);
    expect(await target.call("GET", "{b}n")).toBe("2");
  });

  scenario(
    "a master that is demoted during a script does not acknowledge the script, and discards its writes",
    async (sim) => {
      const [master, replica] = await startPair(sim, 1);
      const script = await startLongScript(
        sim,
        master,
        twoWrites(`${untilSeen("nodes", "myself,slave")} ${luaSpin(300)}`),
        KEYS,
      );
      await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
      expect(await script.finish()).toStartWith("-UNBLOCKED");
      expect(await values(replica)).toEqual(OLD);
      await untilCaughtUp(sim, master, replica);
      await master.must("READONLY");
      expect(await values(master)).toEqual(OLD);
    },
  );
});
