// Injects random faults into the network, the disks and the nodes. Only a clock step and a permanent outage never end.
import type { Random } from "../../../support/random.ts";
import { DEFAULT_BUFFER_BYTES, type Route } from "../../io/network.ts";
import { READING_MS } from "../../io/scheduler.ts";
import type { Simulation } from "../../io/simulation.ts";
import { type Cluster, listingProblem } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { hasAof, isAsynchronous, syncsEveryWrite } from "../judge/observations.ts";
import type { ProxyServer } from "../proxy.ts";
import { FSYNC_MS, type Server } from "../server.ts";
import { silenceConnection } from "../silence.ts";
import { runEmptyNode } from "./empty-node.ts";
import type { Judges } from "./judges.ts";
import type { Losses } from "./losses.ts";
import { Outage, type OutageKind } from "./outage.ts";
import { CHAOS_MS, type Pace } from "./pace.ts";
import type { Profile } from "./profiles.ts";
import { replacedMasters, type SyncMonitor } from "./sync-monitor.ts";

/** The wall clock of a machine is never further than this from the true time. */
export const MAX_CLOCK_OFFSET_MS = 600_000;

/** A network delay that is too short to make a node look failed. */
const SHORT_DELAY_MS = 100;

const MAX_SILENCE_MS = 12_000;

/** A fault counts for this long after its end, so that a poll sees even a connection reset. */
const AFTERMATH_MS = 50;

/** Log lines at which a node is in the middle of something. */
const CRITICAL_MOMENT = /^computing|election|resync|sync:|rewrit|migration/i;

/** An outage lasts at least this long: longer than the short `repl-timeout`, and than every timeout of a failover. */
const MIN_OUTAGE_MS = 11_000;

/** The probability of a crash that would excuse histories from the durability checks: the first one, and later ones. */
const [FIRST_LOSS_CHANCE, LATER_LOSS_CHANCE] = [0.07, 0.01];

type Choice = readonly [weight: number, inject: () => Promise<void>];

export class Faults {
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #active: Promise<void>[] = [];
  /** The servers that have a disk fault. */
  readonly #badDisks = new Set<Server>();
  /** The shards whose master is rebooting. Nodes may join and leave them meanwhile. */
  readonly #rebooting = new Set<readonly Server[]>();
  readonly counts = {
    clockSteps: 0,
    emptyNodes: 0,
    hungDisks: 0,
    truncatedAofs: 0,
    quickReboots: 0,
    outages: 0,
    outagesWithProgress: 0,
  };
  /** The servers of each current fault of the network, a process or a disk. */
  readonly #affected = new Set<{ readonly servers: readonly Server[]; readonly sparesBus: boolean }>();
  proxies: readonly ProxyServer[] = [];
  #outage: Outage | undefined;
  /** While set, the next candidate of an election starts the outage. */
  #onElection: ((candidate: Server) => void) | undefined;
  /** The servers whose shard has lost a node, and its disk, to the operator. */
  readonly #depleted = new Set<Server>();
  /** Returns true if the absent node's shard was in sync when the outage began, and has lost no process since. */
  wasSparedByOtherFaults: () => boolean = () => false;

  constructor(
    private readonly cluster: Cluster,
    private readonly profile: Profile,
    private readonly monitor: SyncMonitor,
    private readonly losses: Losses,
    private readonly judges: Judges,
    private readonly pace: Pace,
  ) {
    this.#sim = cluster.sim;
    this.#random = cluster.sim.random;
  }

  /** The server that has an outage. */
  get absent(): Server | undefined {
    return this.#outage?.server;
  }

  /** Injects faults until their period is over. Resolves when all have ended, except a permanent outage. */
  async run(): Promise<void> {
    const [sim, random] = [this.#sim, this.#random];
    // Each run leaves out some kinds, so that the remaining ones meet more often.
    const choices = this.#choices().filter((_, index) => index === 0 || random.chance(0.7));
    sim.onLog = (host, text) => {
      const server = this.cluster.servers.find((one) => one.host === host);
      if (server === undefined || !CRITICAL_MOMENT.test(text)) return;
      if (!server.isMaster && /election/i.test(text)) sim.driver.post(() => this.#onElection?.(server));
      if (random.chance(0.15)) sim.driver.post(() => this.strikeSoon(server));
    };
    if (random.chance(0.3))
      this.#begin(this.cutOffProxies([random.pick(this.cluster.servers)], random.pick([1000, CHAOS_MS])));
    const outage = this.profile.outage === "none" ? undefined : sim.spawn(this.#runOutage());
    while (!this.pace.isOver) {
      this.#begin(random.weighted(choices));
      await this.pace.sleep(this.#someTimeUpTo(1200));
    }
    await outage;
    await this.#untilOthersHaveEnded();
  }

  async #untilOthersHaveEnded(): Promise<void> {
    while (this.#active.length > 0) await this.#active.shift();
  }

  /** Other faults begin before the outage and after its quiet phase, so they also meet a shard that has adapted to it. */
  async #runOutage(): Promise<void> {
    const [sim, random] = [this.#sim, this.#random];
    await sim.sleep(random.below(CHAOS_MS / 4));
    this.#onElection = (candidate) => void (random.chance(0.7) && this.#tryToBeginOutage(candidate));
    await sim.poll(() => this.#outage !== undefined, random.below(CHAOS_MS / 2));
    await sim.poll(() => this.#tryToBeginOutage(random.pick(this.cluster.servers)), CHAOS_MS / 8);
    this.#onElection = undefined;
    if (this.#outage === undefined) return;
    const minimum = sim.sleep(MIN_OUTAGE_MS);
    await sim.sleep(this.#someTimeUpTo(1000));
    await this.pace.keepQuiet(async () => {
      await this.#untilOthersHaveEnded();
      await minimum;
      if (await this.judges.awaitProgress()) this.counts.outagesWithProgress++;
    });
    if (this.profile.outage === "permanent") return;
    await sim.poll(() => this.pace.isOver, random.below(CHAOS_MS / 2), 100);
    this.endOutage();
  }

  /** Returns true if an outage has begun, now or earlier. */
  #tryToBeginOutage(server: Server): boolean {
    if (this.#outage !== undefined) return true;
    const { crashes, guarantee, losesPower, outage } = this.profile;
    // A node reports the failure of an fsync only when it runs again.
    if (!server.isRunning || this.#badDisks.has(server) || this.#isInRebootingShard(server)) return false;
    if (crashes === "none" && server.isMaster) return false;
    // The absent node could have the only disk with a write.
    if (outage === "permanent" && this.#depleted.has(server)) return false;
    const kinds: OutageKind[] = [
      "frozen",
      "cut off",
      losesPower && this.#random.chance(0.5) ? "powered off" : "killed",
    ];
    const kind = crashes === "none" ? "frozen" : this.#random.pick(kinds);
    if (kind !== "frozen" && kind !== "cut off" && this.#isSpared(server)) return false;
    const shard = this.cluster.shardOf(server);
    const others = shard.filter((one) => one !== server).map(({ process }) => process!);
    const wasInSync = this.monitor.isInSync(shard);
    // Without durable disks, no progress is due while a second node has not caught up since its restart.
    if (guarantee === "lastProcess" && !wasInSync && this.#random.chance(0.8)) return false;
    this.wasSparedByOtherFaults = () => wasInSync && others.every(({ isAlive }) => isAlive);
    this.counts.outages++;
    this.#outage = new Outage(this.cluster, this.proxies, server, kind);
    return true;
  }

  endOutage(): void {
    const outage = this.#outage!;
    this.#sim.note(`* the outage of ${outage.server.name} ends`);
    this.#outage = undefined;
    outage.end();
    void this.#affect([outage.server]);
    this.#restart(outage.server);
  }

  /** Strikes a server shortly after an operator's action or a critical log line, when a fault is most likely to matter. */
  strikeSoon(server: Server): void {
    if (!this.pace.isActive || !this.#random.chance(0.5)) return;
    const strike = async (): Promise<void> => {
      await this.#sim.sleep(this.#someTimeUpTo(300));
      await this.#random.weighted([
        [3, () => this.#crash(server)],
        [2, () => this.#restartCleanly(server)],
        [this.profile.hasBlackouts ? 2 : 0, () => this.#blackout(this.cluster.shardOf(server))],
        [1, () => this.#resetConnections(server)],
        [1, () => this.#silenceConnection(server)],
      ]);
    };
    this.#begin(strike());
  }

  /** Returns true if the server, or a path to it, has an injected fault other than a crash. */
  affects(server: Server): boolean {
    return server === this.absent || this.#affected.values().some(({ servers }) => servers.includes(server));
  }

  /** True if a fault other than a crash or an outage can delay the messages between two nodes. */
  get mayDelayBus(): boolean {
    return this.#affected.values().some(({ sparesBus }) => !sparesBus);
  }

  async #affect(servers: readonly Server[], fault?: Promise<void>, sparesBus = false): Promise<void> {
    const entry = { servers: [...servers], sparesBus };
    this.#affected.add(entry);
    await fault;
    void this.#sim.sleep(AFTERMATH_MS).then(() => this.#affected.delete(entry));
  }

  /** Separates the proxies from servers that the rest of the cluster still reaches. */
  async cutOffProxies(servers: readonly Server[], durationMs: number): Promise<void> {
    const heals = this.proxies.map((proxy) => proxy.cutOff(servers));
    this.#sim.note(`* cut the proxies off from ${namesOf(servers)} for ${durationMs} ms`);
    await this.#affect(servers, this.#sim.sleep(durationMs), true);
    for (const heal of heals) heal();
  }

  #begin(fault: Promise<void>): void {
    this.#active.push(this.#sim.spawn(fault));
  }

  #choices(): Choice[] {
    const { cluster, profile } = this;
    const any = (): Server => this.#random.pick(cluster.servers);
    const mild: Choice[] = [
      [2, () => this.#delay(any())],
      [1, () => this.#shrinkBuffers(any())],
      [1, () => this.#resetConnections(any())],
      [2, () => this.#slowDown(any())],
      [1, () => this.#slowFsync(any())],
      [2, () => this.#silenceConnection(any())],
      [1, () => this.#stepClock(any())],
    ];
    if (profile.crashes === "none")
      return [
        [3, () => this.#rebootQuickly(cluster.shardOf(any()))],
        [3, () => this.#restartCleanly(any())],
        ...mild,
      ];
    // Where only processes keep the writes, a blackout of the whole cluster would leave nothing to verify.
    const shardShare = profile.guarantee === "lastProcess" ? 1 : 0.6;
    const group = (): Server[] =>
      this.#random.chance(shardShare) ? cluster.shardOf(any()) : cluster.servers;
    return [
      [4, () => this.#crash(any())],
      [3, () => this.#restartCleanly(any())],
      ...mild,
      [3, () => this.#partition()],
      [1, () => this.#pause(any())],
      [1, () => this.#cutLink(any(), any())],
      [1, () => this.#breakDisk(any())],
      [1, () => this.#hangDisk(any())],
      [syncsEveryWrite(profile) && !isAsynchronous(profile) ? 3 : 0, () => this.#truncateAof(any())],
      [profile.hasBlackouts ? 1 : 0, () => this.#blackout(group())],
      [profile.hasBlackouts ? 1 : 0, () => this.#blackout(group(), true)],
    ];
  }

  /** Returns a duration that is more often short than long. */
  #someTimeUpTo(ms: number): number {
    return ms * this.#random.unit() ** 2;
  }

  /** Notes the fault, and waits for up to `maxMs`. */
  async #lasts(servers: readonly Server[], what: string, maxMs: number): Promise<void> {
    const ms = Math.ceil(maxMs * this.#random.unit());
    this.#sim.note(`* ${what} for ${ms} ms`);
    await this.#affect(servers, this.#sim.sleep(ms));
  }

  /** Returns the routes from a server to some proxies, and to all nodes or only those of its own shard. */
  #routesFrom(server: Server): Route[] {
    const peers = this.#random.chance(0.5) ? this.cluster.shardOf(server) : this.cluster.servers;
    const proxies = this.proxies.filter(() => this.#random.chance(0.5));
    return [...peers, ...proxies].map(({ host }) => this.#sim.network.route(server.host, host));
  }

  async #delay(server: Server, maxMs = 400): Promise<void> {
    const routes = this.#routesFrom(server);
    const delayMs = Math.ceil(this.#someTimeUpTo(maxMs));
    for (const route of routes) route.extraDelayMs = delayMs;
    await this.#lasts([server], `delay from ${server.name} to ${routes.length} nodes by ${delayMs} ms`, 2500);
    for (const route of routes) route.extraDelayMs = 0;
  }

  async #shrinkBuffers(server: Server): Promise<void> {
    const routes = [...this.#routesFrom(server), this.#sim.network.route(server.host, this.#sim.driver.host)];
    const bytes = this.#random.pick([64, 1024, 4096]);
    for (const route of routes) route.bufferBytes = bytes;
    await this.#lasts([server], `send buffers of ${bytes} bytes on ${server.name}`, 2500);
    for (const route of routes) route.bufferBytes = DEFAULT_BUFFER_BYTES;
  }

  async #resetConnections(server: Server): Promise<void> {
    this.#sim.note(`* reset connections of ${server.name}`);
    for (const socket of this.#sim.network.sockets)
      if (socket.localAddress === server.host && this.#random.chance(0.6)) socket.reset();
    await this.#affect([server]);
  }

  /** Prefers a connection to the client port, such as that of a replica, a migration or a search, to the many bus links. */
  async #silenceConnection(server: Server): Promise<void> {
    if (this.#isInRebootingShard(server)) return;
    const sim = this.#sim;
    const all = [...sim.network.sockets].filter(
      ({ process, peer }) => process === server.process && peer.process !== sim.driver,
    );
    const preferred = all.filter(({ localPort, remotePort }) => localPort === PORT || remotePort === PORT);
    const sockets = preferred.length > 0 && this.#random.chance(0.7) ? preferred : all;
    if (sockets.length === 0) return;
    const socket = this.#random.pick(sockets);
    const silence = silenceConnection(sim, socket, this.#someTimeUpTo(MAX_SILENCE_MS));
    await this.#affect([server], silence, preferred.includes(socket));
  }

  async #partition(): Promise<void> {
    const servers = this.#random.shuffle(this.cluster.servers);
    const side = servers.splice(0, this.#random.pick([1, 1, 2, servers.length >> 1]));
    const others = this.#random.chance(0.25) ? servers.slice(0, 2) : servers;
    const direction = this.#random.pick(["<->", "<->", "->", "<-"]);
    const { network } = this.#sim;
    const heals = side.flatMap((a) =>
      others.flatMap((b) => [
        ...(direction === "<-" ? [] : [network.route(a.host, b.host).cut()]),
        ...(direction === "->" ? [] : [network.route(b.host, a.host).cut()]),
      ]),
    );
    await this.#lasts(side, `partition ${namesOf(side)} ${direction} ${namesOf(others)}`, 2500);
    for (const heal of heals) heal();
  }

  async #cutLink(a: Server, b: Server): Promise<void> {
    if (a === b) return;
    const { network } = this.#sim;
    const heals = [network.route(a.host, b.host).cut(), network.route(b.host, a.host).cut()];
    await this.#lasts([a, b], `cut the link between ${a.name} and ${b.name}`, 4000);
    for (const heal of heals) heal();
  }

  async #pause(server: Server): Promise<void> {
    const { process, name } = server;
    process!.isPaused = true;
    await this.#lasts([server], `pause ${name}`, 2000);
    if (!this.#outage?.keepsDown(server)) process!.isPaused = false;
  }

  async #slowDown(server: Server): Promise<void> {
    const { process, name } = server;
    const isCpu = this.#random.chance(0.5);
    if (isCpu) process!.readingMs = this.#random.pick([0.1, 0.5, 2]);
    else process!.lagMs = this.#random.pick([5, 50, 200]);
    await this.#lasts([server], `slow ${isCpu ? "CPU" : "event loop"} on ${name}`, 2500);
    process!.readingMs = READING_MS;
    process!.lagMs = 0;
  }

  async #stepClock({ host, name }: Server): Promise<void> {
    const limitMs = this.#random.pick([2000, MAX_CLOCK_OFFSET_MS]);
    const offsetMs = this.#random.between(-limitMs, limitMs);
    this.counts.clockSteps++;
    this.#sim.note(`* set the clock of ${name} to ${offsetMs} ms from the true time`);
    this.#sim.clockOffsetsMs.set(host, offsetMs);
  }

  async #slowFsync(server: Server): Promise<void> {
    const { volume, name } = server;
    volume.fsyncMs = this.#random.pick([5, 30, 150]);
    await this.#lasts([server], `fsync takes ${volume.fsyncMs} ms on ${name}`, 2500);
    volume.fsyncMs = FSYNC_MS;
  }

  async #hangDisk(server: Server): Promise<void> {
    const { volume, name } = server;
    if (volume.hangsForMs > 0) return;
    const ms = Math.ceil(3000 * this.#random.unit());
    this.counts.hungDisks++;
    this.#sim.note(`* the disk of ${name} hangs for ${ms} ms`);
    volume.hang(ms);
    await this.#affect([server], this.#sim.sleep(ms));
  }

  /** Strikes only while all nodes of the shard are listed, so that another disk has every acknowledged write. */
  async #truncateAof(server: Server): Promise<void> {
    const shard = this.cluster.shardOf(server);
    if (shard.length < 2 || !this.monitor.isInSync(shard) || this.#hasOutage(shard)) return;
    if (listingProblem(shard) !== undefined || replacedMasters(this.cluster).length > 0) return;
    this.counts.truncatedAofs++;
    server.truncateAof();
    await this.#restartLater(server);
  }

  /**
   * Only a bias, so that most runs verify most histories, and most shards must serve without a node that never
   * returns. losses.ts decides what a crash excuses.
   */
  #isSpared(server: Server): boolean {
    const { guarantee, outage } = this.profile;
    const replacesAbsentNode =
      guarantee === "lastProcess" &&
      outage === "permanent" &&
      server !== this.absent &&
      this.#hasOutage(this.cluster.shardOf(server));
    return (replacesAbsentNode || this.losses.hasLastCopy(server)) && this.#avoidsLoss();
  }

  #avoidsLoss(): boolean {
    return !this.#random.chance(this.losses.isDurable ? FIRST_LOSS_CHANCE : LATER_LOSS_CHANCE);
  }

  /** Fills a disk or makes fsync fail. A node with `appendfsync always` then exits, which is a crash. */
  async #breakDisk(server: Server): Promise<void> {
    if (this.#badDisks.has(server) || this.#outage?.keepsDown(server)) return;
    const { volume } = server;
    const isFull = this.#random.chance(0.6);
    this.#badDisks.add(server);
    server.mayFailOnDisk = true;
    if (isFull) volume.capacityBytes = volume.usedBytes + this.#random.below(4000);
    else volume.failsFsync = true;
    await this.#lasts([server], `${isFull ? "full disk" : "failing fsync"} on ${server.name}`, 1500);
    volume.capacityBytes = Infinity;
    volume.failsFsync = false;
    await this.#sim.sleep(1000); // a background fsync that has failed may be reported late
    server.mayFailOnDisk = false;
    this.#badDisks.delete(server);
    this.#restart(server);
  }

  async #crash(server: Server): Promise<void> {
    if (!server.isRunning || this.profile.crashes !== "any" || this.#isSpared(server)) return;
    if (this.profile.losesPower && this.#random.chance(0.5)) server.losePower();
    else server.kill();
    if (this.#random.chance(0.25)) {
      await this.#sim.sleep(this.#someTimeUpTo(1500));
      if (server.isRunning) return;
      this.counts.emptyNodes++;
      await runEmptyNode(this.cluster, server, this.#random.between(300, 3500));
    }
    await this.#restartLater(server);
  }

  /**
   * Reboots a master within the node timeout, at an instant when a replica has all its writes. No write may be lost,
   * so the shard's nodes keep running and can reach each other until they are in sync again.
   */
  async #rebootQuickly(shard: readonly Server[]): Promise<void> {
    const sim = this.#sim;
    const master = shard.find(({ isMaster }) => isMaster);
    if (master === undefined) return;
    // The operator may remove the former master as soon as the shard is in sync.
    const members = this.cluster.shardOf(master);
    const isInSync = (): boolean => this.monitor.isInSync(members) && !this.#hasOutage(members);
    const hasAllWrites = (server: Server): boolean =>
      server !== master && server.node!.replication.offset === master.node!.replication.offset;
    const isDue = (): boolean =>
      !this.#isInRebootingShard(master) && master.isMaster && isInSync() && shard.some(hasAllWrites);
    await sim.poll(isDue, 500, 2);
    if (!isDue()) return;
    this.counts.quickReboots++;
    this.#rebooting.add(members);
    master.losePower();
    await sim.sleep(this.#someTimeUpTo(1500));
    this.#restart(master);
    await sim.until(`the shard of ${master.name} is in sync`, isInSync, 60_000, 100);
    this.#rebooting.delete(members);
  }

  /** Where no node may crash, only a replica with an AOF is restarted. */
  async #restartCleanly(server: Server): Promise<void> {
    const { crashes } = this.profile;
    const mayStop =
      crashes === "none" ? !server.isMaster && hasAof(server) : crashes === "any" && !this.#isSpared(server);
    if (!server.isRunning || !mayStop || this.#isInRebootingShard(server)) return;
    if (crashes === "any" && this.#random.chance(0.5)) await this.#requestShutdown(server);
    else server.shutDownNow();
    await this.#restartLater(server);
  }

  /** Kills the node if the shutdown is refused or slow, as a service manager does. */
  async #requestShutdown(server: Server): Promise<void> {
    const process = server.process!;
    this.#sim.note(`* SHUTDOWN on ${server.name}`);
    void server.connect().call("SHUTDOWN");
    if (!(await this.#sim.poll(() => !process.isAlive, 1500))) server.kill();
  }

  /** @param isClean true if the nodes shut down instead of losing power */
  async #blackout(servers: readonly Server[], isClean = false): Promise<void> {
    if (this.profile.guarantee === "lastProcess" && this.#avoidsLoss()) return;
    const late = new Set(servers.filter(({ isMaster }) => this.#random.chance(isMaster ? 0.4 : 0.1)));
    for (const server of servers)
      if (isClean) server.shutDownNow();
      else server.losePower();
    await Promise.all(
      servers.map((server) =>
        late.has(server) ? this.#restartSecondsLater(server) : this.#restartLater(server),
      ),
    );
  }

  /** Restarts a server after its peers have flagged it FAIL. A delay stretches the steps of its return. */
  async #restartSecondsLater(server: Server): Promise<void> {
    await this.#sim.sleep(this.#random.between(2000, 5000));
    this.#restart(server);
    await Promise.all(this.cluster.shardOf(server).map((member) => this.#delay(member, SHORT_DELAY_MS)));
  }

  async #restartLater(server: Server): Promise<void> {
    await this.#sim.sleep(this.#someTimeUpTo(3000));
    this.#restart(server);
  }

  #restart(server: Server): void {
    if (server.isRunning || !this.cluster.servers.includes(server) || this.#outage?.keepsDown(server)) return;
    server.start();
    this.onRestart(server);
  }

  onRestart: (server: Server) => void = () => {};

  #isInRebootingShard(server: Server): boolean {
    return this.#rebooting.has(this.cluster.shardOf(server));
  }

  #hasOutage(shard: readonly Server[]): boolean {
    return shard.some((server) => server === this.absent);
  }

  /** Stops a replica for good if its shard is complete and has been in sync. */
  tryToRetire(server: Server): boolean {
    const shard = this.cluster.shardOf(server);
    if (server.isMaster || !this.monitor.isInSync(shard) || this.#hasOutage(shard)) return false;
    if (shard.some((one) => this.#badDisks.has(one))) return false;
    for (const member of shard) this.#depleted.add(member);
    server.kill();
    shard.splice(shard.indexOf(server), 1);
    return true;
  }
}

const namesOf = (servers: readonly Server[]): string => servers.map(({ name }) => name).join(",");
