// The operator: runs failovers, slot migrations, AOF rewrites and membership changes while faults strike.
import type { Random } from "../../../support/random.ts";
import type { Simulation } from "../../io/simulation.ts";
import { type Cluster, ownsSlot, type Shard, viewOf } from "../cluster.ts";
import { isError, PORT } from "../connection.ts";
import { syncsEveryWrite } from "../judge/observations.ts";
import { isFinished, migrateKeyByKey, migrationStates } from "../migrations.ts";
import type { Server } from "../server.ts";
import type { Faults } from "./faults.ts";
import type { TagHistory } from "./history.ts";
import type { Losses } from "./losses.ts";
import { MovedKeys } from "./moved-keys.ts";
import type { Pace } from "./pace.ts";
import { keyCountOf } from "./placement.ts";
import type { Profile } from "./profiles.ts";
import type { Survivors } from "./survivors.ts";
import { stateOf } from "./sync-monitor.ts";
import type { Workload } from "./workload.ts";

/** A time in which the cluster changes. `toMs` is Infinity until the change has ended. */
export interface Period {
  readonly change: "Failover" | "AtomicMigration" | "KeyMigration" | "Join";
  readonly fromMs: number;
  toMs: number;
}

export class Operator {
  /** The number of actions of each kind that the cluster accepted. */
  readonly counts = {
    failovers: 0,
    atomicMigrations: 0,
    keyMigrations: 0,
    /** Atomic migrations after which the target served a pinned database with keys. */
    pinnedMoves: 0,
    refusedKeyMigrations: 0,
    rewrites: 0,
    joins: 0,
    removals: 0,
  };
  /** The migrations and joins so far. */
  readonly periods: Period[] = [];
  /** Called when a migration of either kind starts. */
  onMigration: (slots: readonly number[]) => void = () => {};
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #background: Promise<void>[] = [];
  readonly #removed: Server[] = [];
  /** The target's shard of each interrupted key-by-key migration, by slot. */
  readonly #interruptedTargets = new Map<number, Shard>();
  readonly #movedKeys: MovedKeys;
  /** The server through which a new node is joining. It must not be removed meanwhile. */
  #joinEntry: Server | undefined;

  constructor(
    private readonly cluster: Cluster,
    private readonly profile: Profile,
    private readonly faults: Faults,
    private readonly histories: readonly TagHistory[],
    private readonly workload: Workload,
    private readonly losses: Losses,
    private readonly pace: Pace,
  ) {
    this.#sim = cluster.sim;
    this.#random = cluster.sim.random;
    this.#movedKeys = new MovedKeys(cluster);
    faults.onRestart = (server) => {
      this.#movedKeys.onRestart(server);
      if (profile.replicas > 0 && this.#random.chance(0.4)) this.#inBackground(this.#failOver(server, 1500));
    };
  }

  /** Starts actions until the period of faults is over, and resolves when all have ended. */
  async run(): Promise<void> {
    const random = this.#random;
    const { migrationShare, replicas } = this.profile;
    const any = (): Server => random.pick(this.cluster.servers);
    while (!this.pace.isOver) {
      await this.pace.sleep(random.below(900));
      if (random.chance(migrationShare)) await this.#migrate(random.pick(this.histories));
      else
        await random.weighted<Promise<void> | void>([
          [replicas === 0 ? 0 : 4, () => this.#failOver(any(), 0)],
          [3, () => this.#rewrite(any())],
          [this.counts.joins === 0 ? 1 : 0, () => this.#inBackground(this.#during("Join", this.#addNode()))],
          [1, () => this.#inBackground(this.#removeNode(any()))],
        ]);
    }
    while (this.#background.length > 0) await this.#background.shift();
  }

  #inBackground(action: Promise<void>): void {
    this.#background.push(this.#sim.spawn(action));
  }

  async #during<T>(change: Period["change"], action: Promise<T>): Promise<T> {
    const period = { change, fromMs: this.#sim.nowMs, toMs: Infinity };
    this.periods.push(period);
    return action.finally(() => (period.toMs = this.#sim.nowMs));
  }

  /** @param patienceMs how long to repeat the command while the server refuses it */
  async #failOver(server: Server, patienceMs: number): Promise<void> {
    const request = async (): Promise<boolean> =>
      this.pace.isActive && (await server.call("CLUSTER", "FAILOVER")) === "OK";
    if (!(await this.#sim.poll(request, patienceMs, 10))) return;
    this.#sim.note(`* manual failover to ${server.name}`);
    this.counts.failovers++;
    this.faults.strikeSoon(this.#random.pick(this.cluster.shardOf(server)));
  }

  async #rewrite(server: Server): Promise<void> {
    const command = this.#random.chance(0.75) ? "BGREWRITEAOF" : "BGSAVE";
    this.#sim.note(`* ${command} on ${server.name}`);
    if (isError(await server.call(command))) return;
    this.counts.rewrites++;
    this.faults.strikeSoon(server);
  }

  async #migrate(history: TagHistory): Promise<void> {
    const { cluster } = this;
    const source = await cluster.ownerOf(history.slot);
    if (source === undefined || history.wasInterrupted) return;
    const targets = cluster.servers.filter((one) => one.isMaster && !cluster.shardOf(source).includes(one));
    const ranges = (await viewOf(source)).find(({ id }) => id === source.id)?.ranges ?? [];
    // A master that gives away its last slot becomes a replica, which would merge two shards.
    if (targets.length === 0 || !ranges.some(([from, to]) => to - from > 100)) return;
    const target = this.#random.pick(targets);
    // Pinned databases refuse about half of the attempts.
    const triesKeyByKey = this.#random.chance(this.profile.pinsDatabases ? 0.65 : 0.35);
    if (triesKeyByKey && (await this.#allowsKeyMigration(source, target, history.slot)))
      return this.#migrateKeyByKey(source, target, history.slot);
    // One migration can carry several pinned databases.
    const others = this.histories.filter(
      ({ slot, isPinned, wasInterrupted }) =>
        isPinned &&
        !wasInterrupted &&
        ranges.some(([from, to]) => from <= slot && slot <= to) &&
        this.#random.chance(0.4),
    );
    await this.#migrateAtomically(source, target, [...new Set([history, ...others].map(({ slot }) => slot))]);
    // The database may return to a shard that is still deleting its old keys.
    if (history.isPinned && this.pace.isActive && this.#random.chance(0.5)) await this.#migrate(history);
  }

  /** Returns true if the slot has no pinned database with keys. Otherwise verifies that the source refuses to open it. */
  async #allowsKeyMigration(source: Server, target: Server, slot: number): Promise<boolean> {
    const pinned = this.histories.find((history) => history.isPinned && history.slot === slot);
    if (pinned === undefined || keyCountOf(source, pinned.database) === 0) return true;
    // No client deletes these keys, and a restart that loses them closes the connection.
    const keys = ["list", "counter", "ledger"].map((name) => pinned.key(name));
    const connection = source.connect();
    const [selected, count] = await connection.pipeline(
      [
        ["SELECT", pinned.database],
        ["EXISTS", ...keys],
      ],
      1000,
    );
    if (selected === "OK" && Number(count) > 0) {
      const [, reply] = await connection.pipeline(
        [
          ["SELECT", 0],
          ["CLUSTER", "SETSLOT", slot, "MIGRATING", target.id],
        ],
        1000,
      );
      if (!isError(reply))
        throw new Error(`${source.name} opened slot ${slot}, although database ${pinned.database} has keys`);
      if (/pinned/i.test(reply)) this.counts.refusedKeyMigrations++;
    }
    connection.close();
    return false;
  }

  async #migrateAtomically(source: Server, target: Server, slots: readonly number[]): Promise<void> {
    const ranges = slots.flatMap((slot) => [slot, slot]);
    const request = source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", target.id);
    this.onMigration(slots);
    const hasStarted = request.then((reply) => reply === "OK");
    this.#inBackground(this.workload.sendBurst(slots, hasStarted));
    const reply = await request;
    this.#sim.note(`* atomic migration of slot ${slots} from ${source.name} to ${target.name}: ${reply}`);
    if (reply === "OK") this.counts.atomicMigrations++;
    this.faults.strikeSoon(this.#random.pick([source, target]));
    if (this.#random.chance(0.1)) void (await source.call("CLUSTER", "CANCELSLOTMIGRATIONS"));
    const hasEnded = async (): Promise<boolean> => (await migrationStates(source))?.every(isFinished) ?? true;
    await this.#during("AtomicMigration", this.#sim.poll(hasEnded, 1500));
    for (const { isPinned, slot, database } of this.histories)
      if (isPinned && slots.includes(slot) && keyCountOf(target, database) > 0) this.counts.pinnedMoves++;
  }

  /**
   * The migration counts as interrupted if a command fails, or if a node of either shard stops or changes its
   * role before all of them have the result.
   */
  async #migrateKeyByKey(source: Server, target: Server, slot: number): Promise<void> {
    const { cluster } = this;
    const histories = this.histories.filter((history) => history.slot === slot);
    const moved = histories.filter(({ isPinned }) => !isPinned);
    const shards = [cluster.shardOf(source), cluster.shardOf(target)];
    const state = shards.map(stateOf).join();
    const isSettledOn = async (owner: Server): Promise<boolean> => {
      for (const shard of shards) if ((await cluster.replicationProblem(shard)) !== undefined) return false;
      const views = await Promise.all(cluster.servers.map(viewOf));
      return views.every((view) => view.some((line) => line.id === owner.id && ownsSlot(line, slot)));
    };
    // Like redis-cli, start only if the nodes agree.
    if (!(await isSettledOn(source))) return;
    this.#sim.note(`* key-by-key migration of slot ${slot} from ${source.name} to ${target.name}`);
    for (const history of histories) history.wasInterrupted = true;
    for (const history of moved) history.keyMigrationEndedAtMs = Infinity;
    // Without `appendfsync always`, a power failure can undo SETSLOT NODE and leave the slot without an owner.
    const mayForget = this.profile.losesPower && !syncsEveryWrite(source);
    this.onMigration([slot]);
    const migration = migrateKeyByKey(cluster, source, target, slot, mayForget);
    const error = await this.#during("KeyMigration", migration).catch((cause: Error) => cause.message);
    const isUndisturbed = (): boolean => shards.map(stateOf).join() === state;
    const hasEnded = async (): Promise<boolean> => !isUndisturbed() || (await isSettledOn(target));
    const hasSaved = async (server: Server): Promise<boolean> =>
      !mayForget || (await server.call("CLUSTER", "SAVECONFIG")) === "OK";
    const wasInterrupted =
      error !== undefined ||
      !(await this.#sim.poll(hasEnded, 10_000, 50)) ||
      (await Promise.all(cluster.shardOf(target).map(hasSaved))).includes(false) ||
      !isUndisturbed();
    this.#sim.note(
      `* the migration of slot ${slot} ${wasInterrupted ? `was interrupted: ${error}` : "is complete"}`,
    );
    for (const history of histories) history.wasInterrupted = wasInterrupted;
    for (const history of moved) history.keyMigrationEndedAtMs = this.#sim.nowMs;
    if (wasInterrupted) this.#interruptedTargets.set(slot, shards[1]!);
    else this.counts.keyMigrations++;
    const mayTruncate = this.profile.crashes === "any" && !syncsEveryWrite(source);
    if (mayTruncate && !wasInterrupted)
      for (const history of moved) this.#movedKeys.onMigrated(history, cluster.shardOf(target));
  }

  /**
   * If a replica is promoted before it has learned of SETSLOT NODE, the shard gets a second master with only the
   * imported slots: the target, or a replica that knew of them. Moves those slots to the other master, as
   * docs/operators/moving-slots.md advises.
   */
  async mergeSplitShards(survivors: Survivors): Promise<void> {
    for (const shard of new Set(this.#interruptedTargets.values()))
      for (const extra of shard) {
        const main = shard.find((one) => one !== extra && one.isMaster);
        if (!extra.isMaster || main === undefined || (await survivors.agreementProblem()) !== undefined)
          continue;
        const ranges = (await viewOf(extra)).find(({ id }) => id === extra.id)?.ranges ?? [];
        const slots = ranges.flatMap(([from, to]) =>
          Array.from({ length: to - from + 1 }, (_, i) => from + i),
        );
        const wasImported = (slot: number): boolean => this.#interruptedTargets.get(slot) === shard;
        if (slots.length > 0 && slots.every(wasImported)) await this.#merge(extra, main, slots);
      }
  }

  async #merge(extra: Server, main: Server, slots: readonly number[]): Promise<void> {
    this.#sim.note(`* merge ${extra.name} into the shard of ${main.name}`);
    const requireAcks = (count: string | number): Promise<unknown> =>
      Promise.all([extra, main].map((one) => one.must("CONFIG", "SET", "cluster-write-acks", count)));
    await requireAcks(0);
    // The last SETSLOT fails if `extra` has already become a replica. The caller checks the result.
    for (const slot of slots) await migrateKeyByKey(this.cluster, extra, main, slot).catch(() => {});
    void (await extra.call("CLUSTER", "REPLICATE", main.id));
    await requireAcks(this.profile.directives["cluster-write-acks"] ?? 0);
  }

  /** Adds a replica to a shard. In a cluster without replicas, adds a master without slots. */
  async #addNode(): Promise<void> {
    const { cluster } = this;
    this.counts.joins++;
    const server = await cluster.startServer();
    this.losses.watch(server);
    const isPresent = (one: Server): boolean => one !== this.faults.absent;
    const pickEntry = (): Server => (this.#joinEntry = this.#random.pick(cluster.servers.filter(isPresent)));
    let entry = pickEntry();
    this.#sim.note(`* ${server.name} joins through ${entry.name}`);
    const knows = async (a: Server, b: Server): Promise<boolean> =>
      (await viewOf(a)).some(({ id }) => id === b.id);
    if (this.#random.chance(0.5)) server.process!.lagMs = this.#random.between(100, 500);
    // MEET is repeated only if neither side knows the other, or if the entry has restarted or has an outage. In
    // all other cases, the nodes must complete the join by themselves.
    let startsAtMeet = -1;
    const hasJoined = async (): Promise<boolean> => {
      if (!isPresent(entry)) [entry, startsAtMeet] = [pickEntry(), -1];
      const { starts } = entry;
      const sides = [await knows(entry, server), await knows(server, entry)];
      if (sides.every(Boolean))
        return (await entry.call("CLUSTER", "SAVECONFIG")) === "OK" && entry.starts === starts;
      if (starts === startsAtMeet && sides.includes(true)) return false;
      if ((await entry.call("CLUSTER", "MEET", server.host, PORT)) === "OK") startsAtMeet = starts;
      return false;
    };
    const recovery = this.#sim.sleep(3000).then(() => (server.process!.lagMs = 0));
    await this.#sim.until(`${entry.name} knows ${server.name}`, hasJoined, 60_000, 1500);
    await recovery;
    let shard = this.profile.replicas === 0 ? [] : this.#random.pick(cluster.shards);
    const joinShard = async (): Promise<boolean> => {
      const master = shard.find((one) => one.isMaster && isPresent(one));
      // A shard may stay without a master until its absent node returns.
      if (master === undefined && !shard.every(isPresent)) shard = this.#random.pick(cluster.shards);
      return master !== undefined && (await server.call("CLUSTER", "REPLICATE", master.id)) === "OK";
    };
    if (shard.length > 0) await this.#sim.until(`${server.name} is a replica`, joinShard, 60_000, 100);
    await server.must("CLUSTER", "SAVECONFIG");
    if (shard.push(server) === 1) cluster.shards.push(shard);
    this.#joinEntry = undefined;
  }

  /** Removes a replica, unless it is the last one of its shard. */
  async #removeNode(server: Server): Promise<void> {
    const { cluster } = this;
    if (server === this.#joinEntry) return;
    if (cluster.shardOf(server).length < 3 || !this.faults.tryToRetire(server)) return;
    this.#sim.note(`* remove ${server.name}`);
    this.counts.removals++;
    this.#removed.push(server);
    await this.forgetRemovedNodes();
  }

  /** Nodes that were down or have joined since may still know a removed node, so this must be repeated. */
  async forgetRemovedNodes(): Promise<void> {
    for (const { id } of this.#removed)
      void (await Promise.all(this.cluster.servers.map((server) => server.call("CLUSTER", "FORGET", id))));
  }
}
