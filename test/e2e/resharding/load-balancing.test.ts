// Balances real clusters by load, once and with --watch, while a cluster client sends skewed traffic.
import { afterEach, expect, test } from "bun:test";
import type { OperatorUi } from "../../../src/admin/operator-ui.ts";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import { IdleClusterError } from "../../../src/admin/reshard/planning.ts";
import { rebalance } from "../../../src/admin/reshard/rebalance.ts";
import { enableLoadStats, readSlotMetric, SLOT_STATS_DIRECTIVE } from "../../../src/admin/slot-stats.ts";
import { fileScope } from "../../support/cleanup.ts";
import { createWithCli, startNodes, untilAgreed, untilOk, viewOf } from "../../support/cluster.ts";
import { operate } from "../../support/clusters/operations.ts";
import { slotOf } from "../../support/load/slots.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { type Child, spawn } from "../../support/process.ts";
import { IS_LONG_RUN, longTest } from "../../support/repetitions.ts";
import { MAIN, type Server, startSlotmesh } from "../../support/servers.ts";
import { SkewedTraffic } from "../../support/clusters/skewed-traffic.ts";
import { startDeployment } from "../../support/copy/deployments.ts";

const RUN_MS = 240_000;
const WAIT_MS = 90_000;

const scope = fileScope();
afterEach(() => scope.close());

function begin({ port }: Server, line: string): Child {
  return spawn(scope, [process.execPath, MAIN, ...`${line} --yes --port ${port}`.split(" ")]);
}

/** Runs an operation by load. On a slow machine, doubles the window until it contains enough requests. */
async function run(entry: Server, line: string, seconds = 1): Promise<string> {
  const output = await operate(entry.port, `${line} --by load --window ${seconds}`).catch((error: unknown) =>
    error instanceof IdleClusterError ? error.message : Promise.reject(error),
  );
  return output.includes("idle") ? await run(entry, line, seconds * 2) : output;
}

const portsOf = (servers: readonly Server[]): number[] => servers.map(({ port }) => port);
const layoutOf = async (servers: readonly Server[]): Promise<string> =>
  viewOf(await untilAgreed(portsOf(servers)));
const connect = ({ port }: Server): Promise<LiveCluster> => LiveCluster.connect({ host: "127.0.0.1", port });

async function settingOf(server: Server): Promise<string | undefined> {
  return ((await (await server.connect()).ask("CONFIG", "GET", SLOT_STATS_DIRECTIVE)) as string[])[1];
}

async function threeMasters(): Promise<[Server, Server, Server]> {
  const { masters } = await startDeployment(scope, { masters: 3 });
  return [...masters] as [Server, Server, Server];
}

async function startTraffic(servers: readonly Server[]): Promise<SkewedTraffic> {
  const traffic = new SkewedTraffic(scope, servers[0]!);
  expect((await traffic.measureShares(servers))[0]).toBeGreaterThan(0.6);
  await traffic.start();
  return traffic;
}

async function expectBalanced(traffic: SkewedTraffic, masters: readonly Server[]): Promise<void> {
  for (const share of await traffic.measureShares(masters))
    expect(Math.abs(share * masters.length - 1)).toBeLessThan(0.15);
  expect(traffic.errors).toEqual([]);
  await traffic.start();
}

test(
  "a skewed load ends within 15% of the mean, without client errors, and then no slot moves",
  async () => {
    const servers = await threeMasters();
    const traffic = await startTraffic(servers);
    expect(await run(servers[0], "rebalance")).toMatch(/Turned on .* 3 masters.*load +after.*Moved/s);
    await expectBalanced(traffic, servers);
    const layout = await layoutOf(servers);
    // Outside a soak, the test of --watch checks that a balanced load stays in place.
    if (IS_LONG_RUN) {
      // The masters may be read one round apart, which must be a small part of the window.
      expect(await run(servers[1], "rebalance", await traffic.secondsFor(60))).toContain("already balanced");
    }

    traffic.keys = traffic.keys.map((key) => `{hot}${key}`);
    await traffic.measureShares(servers);
    await traffic.start();
    expect(await run(servers[2], "rebalance")).toMatch(
      new RegExp(
        `Slot ${slotOf("hot")} alone receives 100.0%.*slotmesh hotkeys.*no available move would improve`,
        "s",
      ),
    );
    expect(await layoutOf(servers)).toBe(layout);
    expect(traffic.errors).toEqual([]);
  },
  RUN_MS,
);

test(
  "settings are restored after an idle measurement, Ctrl-C and close()",
  async () => {
    const servers = await threeMasters();
    const settings = ["no", "net", "yes"];
    for (const [i, server] of servers.entries())
      await (await server.connect()).ok("CONFIG", "SET", SLOT_STATS_DIRECTIVE, settings[i]!);
    const current = (): Promise<unknown> => Promise.all(servers.map(settingOf));

    const idle = await begin(servers[0], "rebalance --by load --window 0.1").exited;
    expect(idle).toMatchObject({
      code: 0,
      output: expect.stringContaining("No slots were moved: the cluster is idle"),
    });
    expect(await current()).toEqual(settings);

    const child = begin(servers[0], "rebalance --by load --window 3600");
    await child.waitForOutput("on 2 masters", WAIT_MS);
    expect(await current()).toEqual(["cpu", "cpu net", "yes"]);
    child.kill("SIGINT");
    expect((await child.exited).code).toBe(130);
    expect(await current()).toEqual(settings);

    const cluster = await connect(servers[0]);
    const ui: OperatorUi = {
      interruptMessage: undefined,
      cleanUp: async () => {},
      confirm: async () => false,
      printLine: (text) => text.startsWith("Turned on") && cluster.close(),
      showProgress: () => {},
    };
    const options = {
      node: "",
      by: "load",
      weights: new Map(),
      replicaOf: undefined,
      windowMs: 3_600_000,
    } as const;
    await expect(rebalance(cluster, options, ui)).rejects.toThrow("were closed");
    await expect(cluster.untilAgreed()).rejects.toThrow("were closed");
    expect(await current()).toEqual(settings);
  },
  RUN_MS,
);

test(
  "--watch survives a restart of its entry node, and balances once",
  async () => {
    const servers = await threeMasters();
    const { port, dir } = servers[0];
    const watcher = begin(servers[0], "rebalance --watch --window 1");
    await watcher.waitForOutput("idle", WAIT_MS);
    await servers[0].stop();
    await watcher.waitForOutput("Waiting: ", WAIT_MS);
    servers[0] = await startSlotmesh(scope, {}, { port, dir, config: ["cluster-enabled yes"] });
    await untilOk(portsOf(servers));

    const traffic = await startTraffic(servers);
    await watcher.waitForOutput(/Moved.*The load is balanced/s, WAIT_MS);
    await expectBalanced(traffic, servers);
    watcher.kill("SIGINT");
    expect((await watcher.exited).output.match(/^Moved|^Stopped/gm)).toEqual(["Moved", "Stopped"]);
    expect(await Promise.all(servers.map(settingOf))).toEqual(["no", "no", "no"]);
  },
  RUN_MS,
);

longTest(
  "add-node and drain balance by load, and a dry run reports a full master",
  async () => {
    const servers = await threeMasters();
    const [added] = (await startNodes(scope, { ours: 1 })) as [Server];
    const traffic = await startTraffic(servers);
    const layout = await layoutOf(servers);
    const client = await servers[2].connect();
    await client.ok("CONFIG", "SET", "maxmemory", 1);
    expect(await run(servers[0], "rebalance --dry-run")).toContain(
      `${servers[2].port} is too close to its maxmemory`,
    );
    await client.ok("CONFIG", "SET", "maxmemory", 0);
    await traffic.stop();
    traffic.errors.length = 0; // the full master rejected writes
    await traffic.start();
    expect(await layoutOf(servers)).toBe(layout);

    await run(servers[0], `add-node ${added.port}`);
    expect((await traffic.measureShares([added]))[0]).toBeCloseTo(0.25, 1);
    await traffic.start();
    await run(servers[1], `drain ${servers[0].port}`);
    await expectBalanced(traffic, [servers[1], servers[2], added]);
  },
  RUN_MS,
);

for (const peer of PEERS)
  test.skipIf(!hasPeer(peer))(`the slot statistics of ${peer} can be enabled and read`, async () => {
    const { entry } = await connect(await startPeer(scope, peer, { "cluster-enabled": "yes" }));
    scope.defer(() => entry.close());
    await entry.text("CLUSTER", "ADDSLOTS", 5);
    expect(await readSlotMetric(entry, "cpu-usec")).toBeUndefined();
    expect([await enableLoadStats(entry), await enableLoadStats(entry)]).toEqual(["no", undefined]);
    expect(await readSlotMetric(entry, "cpu-usec")).toEqual(new Map([[5, 0]]));
    expect(await readSlotMetric(entry, "command-count")).toBeUndefined();
  });

if (hasPeer("valkey"))
  longTest(
    "a Valkey cluster is balanced from its CPU times",
    async () => {
      const servers = await Promise.all(
        [0, 1, 2].map(() => startPeer(scope, "valkey", { "cluster-enabled": "yes" })),
      );
      await createWithCli(servers, 0);
      await untilOk(portsOf(servers));
      const traffic = await startTraffic(servers);
      for (let runs = 1; (await run(servers[0]!, "rebalance")).includes("Moved"); runs++)
        expect(runs).toBeLessThan(5);
      await expectBalanced(traffic, servers);
    },
    RUN_MS,
  );
