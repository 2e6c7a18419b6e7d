// Upgrades a cluster from the previous release, node by node and under a write load. On the way, the shard with nodes of
// both releases fails over in both directions, and loses a master of each release. A proxy of each release writes to a
// pinned database, and searches an index.
//
// `cluster-write-acks` is off during the upgrade. With it, an old master votes for no new replica, and an old replica
// waits for statuses that no new node sends.
import { expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { ask, must } from "../support/client.ts";
import { ListWriter } from "../support/clusters/list-writer.ts";
import { LIST, Shard, type StartServer, untilReported } from "../support/clusters/shard.ts";
import { mustRunCli } from "../support/copy/cli.ts";
import { eventually } from "../support/eventually.ts";
import { buildRelease, hasCommit, UPGRADED_RELEASE } from "../support/install/earlier-release.ts";
import { INSTALL_MS } from "../support/install/installs.ts";
import { freePorts } from "../support/ports.ts";
import { startInProcessProxy, startProxy } from "../support/proxy/proxy.ts";
import { type Flags, redisCli, type Server, startSlotmesh } from "../support/servers.ts";
import { DETECTION_MS, TEST_TIMEOUT_MS } from "../support/timeouts.ts";

const scope = fileScope();

const FLAGS = {
  "cluster-pinned-databases": "yes",
  appendonly: "yes",
  appendfsync: "always",
  "cluster-node-timeout": DETECTION_MS,
};
const WRITES_PER_STEP = 10;
const WRITE_PAUSE_MS = 20;

const withAcks =
  (startServer: StartServer): StartServer =>
  (serverScope, flags, options) =>
    startServer(serverScope, { ...flags, "cluster-write-acks": 1 }, options);

let build: ReturnType<typeof buildRelease> | undefined;
const earlierRelease = (): ReturnType<typeof buildRelease> =>
  (build ??= buildRelease(scope, UPGRADED_RELEASE));

test.skipIf(!hasCommit(UPGRADED_RELEASE))(
  `a rolling upgrade from ${UPGRADED_RELEASE} loses no acknowledged write`,
  async () => {
    const { program, startServer: startEarlier } = await earlierRelease();
    const shard = await Shard.start(scope, {
      replicas: 2,
      voters: 2,
      flags: FLAGS,
      starterOf: (index) => (index < 3 ? withAcks(startEarlier) : startEarlier),
    });
    const [a, b, c, firstVoter, secondVoter] = shard.ports as [number, number, number, number, number];
    // After TRYAGAIN, the index may exist.
    const create = "FT.CREATE steps PREFIX 1 step: SCHEMA n NUMERIC".split(" ");
    await eventually(async () => /^OK|already exists/.test(String(await ask({ port: a }, ...create))));
    const pool = { cluster: shard.ports.map((port) => `127.0.0.1:${port}`) };
    const proxies = [await startProxy(scope, pool, { program }), await startInProcessProxy(scope, pool)];
    const writer = new ListWriter(scope, LIST, shard.members, 0, WRITE_PAUSE_MS);
    const pinnedWriters = proxies.map(
      ({ port }, i) => new ListWriter(scope, LIST, [port], i + 1, WRITE_PAUSE_MS),
    );
    const writers = [writer, ...pinnedWriters];

    async function expectAcknowledged(port: number): Promise<void> {
      for (const [database, { acknowledged }] of writers.entries())
        await shard.expectElements(port, [...acknowledged], database);
    }

    /** Adds a document and an alias, and searches through each proxy. The voters take turns as the coordinator. */
    async function expectSearch(master: number, step: number): Promise<void> {
      await must({ port: master }, "HSET", `step:{${LIST}}:${step}`, "n", `${step}`);
      const coordinator = { port: step % 2 === 0 ? firstVoter : secondVoter };
      await eventually(() => must(coordinator, "FT.ALIASUPDATE", `alias${step}`, "steps"));
      for (const proxy of proxies) {
        const search = (): Promise<unknown> =>
          must(proxy, "FT.SEARCH", `alias${step}`, "*", "LIMIT", "0", "0");
        expect(await eventually(search)).toEqual([step + 1]);
      }
    }

    async function upgrade(port: number): Promise<void> {
      await shard.serverAt(port).stop();
      await shard.restart(port);
    }

    /** A voter has no replicas, but must accept changes of the index. */
    async function requireAcks(count: string): Promise<void> {
      for (const port of shard.members) await must({ port }, "CONFIG", "SET", "cluster-write-acks", count);
    }

    async function resumeAcks(): Promise<void> {
      await requireAcks("1");
      await untilReported(b, { in_sync_rules: "slotmesh" });
    }

    /** Kills a master, and restarts it with the current release once the other two nodes accept writes. */
    async function crash(port: number): Promise<void> {
      await shard.serverAt(port).stop("SIGKILL");
      await shard.untilWritable(shard.members.filter((other) => other !== port));
      await writer.untilWritten(WRITES_PER_STEP);
      await shard.restart(port);
    }

    const steps: readonly (readonly [name: string, run: () => Promise<void>])[] = [
      ["cluster-write-acks 0", () => requireAcks("0")],
      ["upgrade of the first replica", () => upgrade(b)],
      ["planned failover from an old master to a new replica", () => shard.failOverTo(b)],
      ["upgrade of the first voter", () => upgrade(firstVoter)],
      ["crash of a new master with two old replicas", () => crash(b)],
      ["planned failover back to the new replica", () => shard.failOverTo(b)],
      ["planned failover from a new master to an old replica", () => shard.failOverTo(c)],
      ["crash of an old master with an old and a new replica", () => crash(c)],
      ["upgrade of the second voter", () => upgrade(secondVoter)],
      ["planned failover away from the last old node", () => shard.failOverTo(b)],
      ["upgrade of the last old node", () => upgrade(a)],
      ["cluster-write-acks 1", resumeAcks],
      ["crash of the master after the upgrade", () => crash(b)],
    ];
    await shard.withLogs(async () => {
      await writer.untilWritten(WRITES_PER_STEP);
      for (const [step, [name, run]] of steps.entries()) {
        try {
          await run();
          const master = await shard.untilHealthy();
          for (const each of writers) await each.untilWritten(WRITES_PER_STEP);
          await expectAcknowledged(master);
          await expectSearch(master, step);
        } catch (error) {
          throw new Error(`${name}: ${String(error)}`, { cause: error });
        }
      }
      for (const each of writers) await each.stop();
      await shard.untilHealthy();
      for (const port of shard.members) await expectAcknowledged(port);
    });
  },
  TEST_TIMEOUT_MS + INSTALL_MS, // the build may have to compile the release's engine
);

test.skipIf(!hasCommit(UPGRADED_RELEASE)).each<[string, Flags]>([
  ["a bus secret", {}],
  ["protected mode off", { "cluster-bus-port-protected-mode": "no" }],
])(
  "a cluster with a password upgrades node by node, with %s",
  async (way, newFlags) => {
    const { startServer: startEarlier } = await earlierRelease();
    const password = "secret";
    const timing = { "cluster-node-timeout": DETECTION_MS };
    const ports = await freePorts(3);
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const servers = await Promise.all(ports.map((port) => startEarlier(scope, timing, { port, password })));
    await redisCli(["-a", password, "--cluster", "create", ...addresses, "--cluster-yes"]);
    const configure = (name: string, value: string): Promise<unknown> =>
      mustRunCli(["config", "set", name, value, addresses[0]!, "--yes"], {
        env: { REDISCLI_AUTH: password },
      });

    if (way === "a bus secret") await configure("cluster-bus-secret", "a-secret-of-sufficient-length");
    for (const [i, { port, dir }] of servers.entries()) {
      await servers[i]!.stop();
      servers[i] = await startSlotmesh(scope, { ...timing, ...newFlags }, { port, dir, password });
      await untilLinked(servers);
    }
    await configure("cluster-bus-port-protected-mode", "yes");
    await untilLinked(servers);
    for (const server of servers) await server.stop();
  },
  TEST_TIMEOUT_MS + INSTALL_MS,
);

/** Waits until every node has received a new PONG from each peer. */
async function untilLinked(servers: readonly Server[]): Promise<void> {
  const sinceMs = Date.now();
  for (const server of servers) {
    const client = await server.connect();
    const check = async (): Promise<boolean> => {
      const peers = (await client.text("CLUSTER", "NODES"))
        .split("\n")
        .filter((line) => / master /.test(line));
      const answered = peers.filter(
        (line) => Number(line.split(" ")[5]) >= sinceMs && / connected/.test(line),
      );
      expect(answered).toHaveLength(servers.length - 1);
      return true;
    };
    await eventually(check, `${server.port} is linked with its peers`);
    client.close();
  }
}
