// Tests that no subscriber of the proxy's hub stays on a silent feed. The first master supplies the broadcasts.
import { expect } from "bun:test";
import { Log } from "../../../../src/io/serving/log.ts";
import { readSettings } from "../../../../src/proxy/config/settings.ts";
import { Pool } from "../../../../src/proxy/pool.ts";
import { DEFAULT_PROFILE } from "../../../../src/proxy/upstream/profile.ts";
import { Process } from "../../io/scheduler.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { cut, scenario, startCluster, untilLinked } from "../steps.ts";

const PROXY_HOST = "127.0.1.201";

type Fault = (sim: Simulation, servers: readonly Server[], proxy: Process) => unknown;

const isolate =
  (index: number): Fault =>
  (sim, servers) => {
    const others = servers.filter((_, i) => i !== index);
    cut(sim, [servers[index]!], others);
    cut(sim, others, [servers[index]!]);
  };

const stallProxy: Fault = async (sim, _, proxy) => {
  proxy.isPaused = true;
  await sim.sleep(20_000);
  proxy.isPaused = false;
};

const killAfterSilence: Fault = async (sim, [source]) => {
  source!.process!.isPaused = true;
  await sim.sleep(3000);
  source!.kill();
};

const CASES: readonly (readonly [name: string, isClosed: boolean, fault: Fault])[] = [
  ["the source is paused", true, (_, servers) => (servers[0]!.process!.isPaused = true)],
  [
    "the source's packets are lost",
    true,
    (sim, [source]) => sim.network.route(source!.host, PROXY_HOST).cut(),
  ],
  ["the source is cut off from the bus", true, isolate(0)],
  ["the source is killed after a silence", true, killAfterSilence],
  ["the source is killed", true, (_, servers) => servers[0]!.kill()],
  ["another master is paused", false, (_, servers) => (servers[1]!.process!.isPaused = true)],
  ["another master is cut off from the bus", false, isolate(1)],
  ["the proxy stalls", false, stallProxy],
];

for (const [name, isClosed, fault] of CASES)
  scenario(`a subscriber ${isClosed ? "is closed" : "continues"} if ${name}`, async (sim) => {
    const { servers } = await startCluster(sim, { directives: { "cluster-node-timeout": 15_000 } });
    await untilLinked(sim, servers);
    const text = `pool:\n  listen: ${PROXY_HOST}:1\n  cluster: [${servers[0]!.host}:${PORT}]\n`;
    const proxy = new Process(sim.scheduler, PROXY_HOST);
    let pool!: Pool;
    proxy.post(
      () =>
        (pool = new Pool(readSettings(text, "proxy.yml")[0]!, new Log(undefined, Date.now), async () => [])),
    );
    sim.cleanups.push(() => proxy.within(() => pool.stop()));
    await sim.sleep(500);
    const seen = { isClosed: false, messageCount: 0 };
    const subscriber = {
      profile: DEFAULT_PROFILE,
      push: () => void seen.messageCount++,
      disconnect: () => void (seen.isClosed = true),
    };
    proxy.post(() => pool.hub.subscribe(subscriber, "pattern", "news.*", () => {}));
    await sim.sleep(6000);
    expect(seen.isClosed).toBe(false);
    await fault(sim, servers, proxy);
    await sim.sleep(5000);
    // This subscriber never unsubscribes, so it also shows that the feed was replaced.
    await servers[2]!.must("PUBLISH", "news.1", "text");
    await sim.sleep(100);
    expect(seen).toEqual({ isClosed, messageCount: 1 });
  });
