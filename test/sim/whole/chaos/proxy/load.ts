// The proxy's part of a run: one or two proxies, their clients, and a calm phase before the random faults.
import type { Cluster } from "../../cluster.ts";
import { beginAtomicMigration, isFinished, migrationStates } from "../../migrations.ts";
import { ProxyServer } from "../../proxy.ts";
import type { Faults } from "../faults.ts";
import type { TagHistory } from "../history.ts";
import type { Pace } from "../pace.ts";
import { ProxyClients } from "./clients.ts";
import { MAX_DELAY_MS, overlaps } from "./history.ts";
import { OwnerMonitor } from "./owner-monitor.ts";

const CALM_MOVES = 2;

export class ProxyLoad {
  readonly #proxies: ProxyServer[] = [];
  readonly #clients: ProxyClients[] = [];
  readonly #monitors: OwnerMonitor[] = [];
  readonly #tasks: Promise<void>[] = [];
  #lastId = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly faults: Faults,
    private readonly pace: Pace,
  ) {}

  /** Starts clients on the first pinned database, if there is one, and on a hash tag of database 0. */
  async start(histories: readonly TagHistory[]): Promise<void> {
    const { cluster, faults } = this;
    const { sim } = cluster;
    for (const number of sim.random.chance(0.3) ? [1, 2] : [1]) {
      const options = { fan_out: true, server_connections: sim.random.pick([1, 1, 2]) };
      this.#proxies.push(await ProxyServer.start(sim, cluster.servers, options, number));
    }
    faults.proxies = this.#proxies;
    const pinned = histories.slice(0, 1).filter(({ isPinned }) => isPinned);
    for (const place of [...pinned, sim.random.pick(histories.slice(1, 3))]) {
      sim.note(`* the proxy's clients use slot ${place.slot} in database ${place.database}`);
      const clients = new ProxyClients(cluster, this.#proxies, place, () => ++this.#lastId, this.pace);
      await clients.surveyor?.fill();
      const monitor = new OwnerMonitor(cluster, place, clients.history, faults);
      this.#clients.push(clients);
      this.#monitors.push(monitor);
      void sim.spawn(monitor.watch());
      this.#tasks.push(sim.spawn(clients.run()), sim.spawn(monitor.probe()));
    }
  }

  onMigration(slots: readonly number[]): void {
    for (const clients of this.#clients) if (slots.includes(clients.place.slot)) clients.startBurst();
  }

  /**
   * The random faults rarely spare a shard for long, and a fault excuses delays and closed connections. This phase
   * cuts the proxies off from another shard, and then moves the slot without any fault.
   */
  async runCalmPhase(): Promise<void> {
    const { cluster } = this;
    const { sim } = cluster;
    const clients = this.#clients[0]!;
    const { slot, isPinned } = clients.place;
    let owner = (await cluster.ownerOf(slot))!;
    const others = sim.random.shuffle(cluster.servers.filter((one) => one.isMaster && one !== owner));
    await sim.sleep(200);
    // No move involves the shard that was cut off.
    if (isPinned) await this.faults.cutOffProxies(cluster.shardOf(others[0]!), 2 * MAX_DELAY_MS);
    let target = others[1]!;
    for (let i = 0; i < CALM_MOVES; i++) {
      sim.note(`* calm move of slot ${slot} from ${owner.name} to ${target.name}`);
      this.onMigration([slot]);
      const reply = await beginAtomicMigration(owner, target, slot);
      if (reply !== "OK") throw new Error(`${owner.name} refuses to move slot ${slot}: ${reply}`);
      const hasEnded = async (): Promise<boolean> => (await migrationStates(owner))!.every(isFinished);
      await sim.until("the move has ended", hasEnded);
      await sim.sleep(sim.random.between(100, 500));
      [owner, target] = [target, owner];
    }
  }

  async stop(): Promise<void> {
    for (const clients of this.#clients) clients.stop();
    // The probes must cover the time in which the last requests are due.
    await this.cluster.sim.sleep(2 * MAX_DELAY_MS);
    for (const monitor of this.#monitors) monitor.stopProbing();
    await Promise.all(this.#tasks);
    for (const proxy of this.#proxies) proxy.stop();
  }

  async problems(): Promise<string[]> {
    for (const { place, history } of this.#clients) {
      const times = history.disturbances.map(({ fromMs, toMs }) => `${fromMs.toFixed(0)}-${toMs.toFixed(0)}`);
      this.cluster.sim.note(`* the owner of database ${place.database} had faults during ${times.join(" ")}`);
    }
    return (await Promise.all(this.#clients.map((clients) => clients.problems()))).flat();
  }

  counts(): Record<string, number> {
    const counts = { proxyReplies: 0, proxyRepliesWithoutFault: 0, proxyMessages: 0, proxyTakeovers: 0 };
    for (const { history } of this.#clients.filter(({ place }) => place.isPinned)) {
      for (const { fromMs, toMs } of history.operations.filter(({ outcome }) => outcome === "acknowledged")) {
        counts.proxyReplies++;
        if (!overlaps(history.disturbances, fromMs, toMs)) counts.proxyRepliesWithoutFault++;
      }
      for (const { messages } of history.subscriptions) counts.proxyMessages += messages.length;
      counts.proxyTakeovers += history.takeovers.length;
    }
    return counts;
  }
}
