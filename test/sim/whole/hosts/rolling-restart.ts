// A random run on simulated hosts: a rolling restart that stops the next host as soon as all hosts are ready, while
// clients write and search, and while faults occur that only readiness can reveal. Two of every 16 seeds run it.
//
// - No acknowledged write is lost, every search result is complete, and all hosts are ready within 30 s after a start.
// - A node closes a silent replication connection within 10 s. A replica that misses writes makes its host not ready.
// - Within 30 s after its disk fills, a host is not ready and runs no master. If the disk fills during a restart, a
//   shard may be unavailable meanwhile.
// - Searches are answered at least every 3 s, also during slow index builds. The exceptions are a silent connection
//   with cluster-write-acks, and a node that has exited on a full disk.
import type { Random } from "../../../support/random.ts";
import type { Socket } from "../../io/network.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Counts } from "../chaos/run.ts";
import { untilSolved } from "../cluster.ts";
import { DIRECTIONS, silenceConnection } from "../silence.ts";
import { slowDownIndexBuilds, socketsToReplicas, whileDiskIsFull } from "./faults.ts";
import { type HostsOptions, type SimHost, SimHosts } from "./hosts.ts";
import { MAX_SEARCH_GAP_MS, Searches } from "./searches.ts";
import { Writes } from "./writes.ts";

/** Virtual time within which hosts must become ready, or notice a fault. */
const RECOVERY_MS = 30_000;
/** Longer than RECOVERY_MS and shorter than `repl-timeout`, so that only a new connection ends it in time. */
export const SILENCE_MS = 50_000;
const RECONNECT_MS = 10_000;
const NODE_TIMEOUTS_MS = [2000, 3000];

function chooseOptions(random: Random): HostsOptions {
  const replicas = random.pick([1, 1, 1, 2]);
  const directives = {
    "cluster-node-timeout": random.pick(NODE_TIMEOUTS_MS),
    "cluster-write-acks": replicas === 2 ? random.below(2) : 0,
    appendfsync: random.pick(["everysec", "everysec", "always"]),
    // A small backlog causes full syncs, after which a replica builds its indexes again.
    "repl-backlog-size": random.pick(["16kb", "1mb"]),
  };
  return { hosts: 3, nodes: 1 + replicas, replicas, directives };
}

/** The scenario. It adds its numbers to `counts`. */
export async function runRollingRestart(sim: Simulation, counts: Counts = {}): Promise<void> {
  const { random } = sim;
  const options = chooseOptions(random);
  const buildMs = random.pick([0, 2 * MAX_SEARCH_GAP_MS]);
  sim.note(`* profile ${JSON.stringify({ name: "rollingRestart", ...options, buildMs })}`);
  const group = await SimHosts.start(sim, options);
  const searches = await Searches.start(group);
  const writes = new Writes(group);
  await writes.untilProgress();
  slowDownIndexBuilds(sim, buildMs);

  const restart = new RollingRestart(group, writes, searches);
  for (const host of random.shuffle(group.hosts)) await restart.restartWithFault(host);
  sim.note("* the faults have ended");
  await group.untilSafe();
  await writes.verify();
  searches.verify();

  const clients = { hostWrites: writes.acknowledged.length, hostSearches: searches.answered };
  for (const [name, count] of Object.entries({ ...restart.counts, ...clients }))
    counts[name] = (counts[name] ?? 0) + count;
}

class RollingRestart {
  readonly counts = { hostRestarts: 0, silentReplicas: 0, fullDisks: 0 };
  readonly #sim: Simulation;

  constructor(
    private readonly group: SimHosts,
    private readonly writes: Writes,
    private readonly searches: Searches,
  ) {
    this.#sim = group.sim;
  }

  /** Begins and ends with all hosts ready. */
  restartWithFault(host: SimHost): Promise<void> {
    const { random } = this.#sim;
    const anyHost = (): SimHost => random.pick(this.group.hosts);
    const soon = (): Promise<void> => this.#sim.sleep(random.below(3000));
    const restart = (): Promise<void> => this.#restart(host);
    const together = async (...parts: Promise<void>[]): Promise<void> => void (await Promise.all(parts));
    const fillDiskSoon = (): Promise<void> => soon().then(() => this.#fillDiskBriefly(anyHost()));
    const restartWithFullDisk = (): Promise<void> =>
      this.searches.duringOutage(together(fillDiskSoon(), restart()));
    return random.weighted([
      [1, restart],
      [3, () => this.#silenceReplicaOf(host).then(soon).then(restart)],
      [2, () => together(soon().then(() => this.#silenceReplicaOf(anyHost())), restart())], // prettier-ignore
      [2, () => this.#fillDiskUntilFailover(anyHost()).then(restart)],
      // With one host down and another one unable to write, a shard may be unavailable.
      [1, restartWithFullDisk],
    ]);
  }

  /** A node with `appendfsync always` exits when its disk is full. */
  get #exitsOnFullDisk(): boolean {
    return this.group.options.directives?.["appendfsync"] === "always";
  }

  async #restart(host: SimHost): Promise<void> {
    const sim = this.#sim;
    await this.#untilAllReady();
    await host.stop();
    await sim.sleep(sim.random.pick([100, 2 * Math.max(...NODE_TIMEOUTS_MS)]));
    host.start();
    this.counts.hostRestarts++;
    await this.#untilAllReady();
  }

  #untilAllReady(): Promise<void> {
    return untilSolved(this.#sim, RECOVERY_MS, async () => {
      const host = this.group.hosts.find(({ problem }) => problem !== undefined);
      return host && `${host.name} is not ready: ${host.problem}`;
    });
  }

  /** Resolves when the silence begins. */
  async #silenceReplicaOf(host: SimHost): Promise<void> {
    const sim = this.#sim;
    const sockets = await socketsToReplicas(sim, host);
    if (sockets.length === 0) return;
    const [socket, direction] = [sim.random.pick(sockets), sim.random.pick(DIRECTIONS)];
    void sim.spawn(silenceConnection(sim, socket, SILENCE_MS, direction));
    const isReplaced = (): boolean => socket.peer.isClosed || socket.isClosed;
    const repair = sim.spawn(sim.until("a node closes the silent connection", isReplaced, RECONNECT_MS));
    // A search waits for the acknowledgements of earlier writes, and the other replica may be restarting.
    if (this.group.options.directives?.["cluster-write-acks"] === 1) void this.searches.duringOutage(repair);
    if (direction !== "<-") void sim.spawn(this.#verifyNotReady(socket));
    this.counts.silentReplicas++;
  }

  /** @param socket a master's silent connection to its replica */
  async #verifyNotReady(socket: Socket): Promise<void> {
    const host = this.group.hostOf(socket.peer.process);
    await this.#sim.sleep(500);
    if (!socket.hasBytesInTransit) return;
    await host.probe(); // may share a check that began before the silence
    if ((await host.probe()) === undefined && !socket.isClosed && !socket.peer.isClosed)
      throw new Error(`${host.name} is ready, although the link of its replica is silent`);
  }

  async #fillDiskUntilFailover(host: SimHost): Promise<void> {
    const sim = this.#sim;
    const hasFailedOver = (): boolean => host.problem !== undefined && host.masters.length === 0;
    const fault = whileDiskIsFull(sim, host, async () => {
      await sim.until(`${host.name}, whose disk is full, is not ready and has no master`, hasFailedOver);
      await this.writes.untilProgress();
    });
    // The shard of a master that exits waits for an automatic failover.
    await (this.#exitsOnFullDisk ? this.searches.duringOutage(fault) : fault);
    this.counts.fullDisks++;
  }

  async #fillDiskBriefly(host: SimHost): Promise<void> {
    const sim = this.#sim;
    await whileDiskIsFull(sim, host, () => sim.sleep(sim.random.between(500, 5000)));
    this.counts.fullDisks++;
    await this.#untilAllReady();
  }
}
