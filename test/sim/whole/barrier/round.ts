// One round of the check: on a slow disk, one or two changes run, and the same reads run before, between and
// after them, each on its own connection. No model of the commands is needed. A reply that arrives while only
// the first N changes are on disk must equal the reply that the same read got after N changes.
import { isDeepStrictEqual } from "node:util";
import { type Plain, printRequest } from "../../../support/resp.ts";
import type { Counts } from "../chaos/run.ts";
import { type Connection, NO_REPLY } from "../connection.ts";
import type { Server } from "../server.ts";
import { type Case, KEYSPACE_READS, pipelineOf } from "./cases.ts";
import { CommitPoint } from "./commit-point.ts";
import { observe, type Observer } from "./observers.ts";
import { connectReader, Leak, TAG, type Testbed } from "./testbed.ts";
import { type Pipeline, UNTOUCHED, WRAPPERS } from "./wrappers.ts";

/** A request has reached the node and has run after this time. */
const DELIVERY_MS = 3;
/** The node may wait this long for more writes before it starts an fsync. */
const BATCHING_MS = 50;
/** The commands that a master of another shard answers with this shard's data. */
const FAN_OUT = /^(FT\.|TS\.(MRANGE|MGET|QUERYINDEX))/;

interface Probe {
  readonly server: Server;
  readonly requests: Pipeline;
  /** Set if the reply must differ before and after this change, which shows that the case tests something. */
  readonly reveals?: Change;
}

interface Answer {
  readonly reply: Plain;
  /** Number of changes that were committed when the reply arrived. */
  readonly committed: number;
}

interface Change {
  readonly of: Case;
  readonly prefix: string;
  point?: CommitPoint;
  masterPoint?: CommitPoint;
  waiter?: Connection;
}

const describe = (requests: Pipeline): string => requests.map(printRequest).join("; ");
const show = (reply: Plain): string => JSON.stringify(reply).slice(0, 200);

/** Removes the estimate that changes by itself. */
const stable = (reply: Plain): Plain =>
  Array.isArray(reply)
    ? reply.map(stable)
    : typeof reply === "string"
      ? reply.replaceAll(/avg_ttl=\d+/g, "")
      : reply;

export class Round {
  readonly #changes: Change[];
  readonly #connections: Connection[] = [];
  /** The replies that depend on a change. */
  readonly #dependents: Promise<void>[] = [];

  constructor(
    private readonly bed: Testbed,
    number: number,
    cases: readonly Case[],
    private readonly observers: readonly Observer[],
    private readonly counts: Counts,
  ) {
    this.#changes = cases.map((of, i) => ({ of, prefix: `${TAG}${number}${"ab"[i]}:` }));
  }

  /** @throws Leak if output reveals a change that is not committed */
  async run(): Promise<void> {
    const { sim } = this.bed;
    sim.note(
      `* ${this.#changes.map(({ of }) => of.name).join(", then ")}; observers: ${this.observers.join(", ")}`,
    );
    await this.#setUp();
    const probes = this.#probes();
    const ask = (): Promise<Answer[][]> => Promise.all(probes.map((probe) => this.#ask(probe)));
    /** The answers after 0, 1 and 2 changes. */
    const stages = [Promise.resolve(await ask())];
    for (const change of this.#changes) {
      await this.#apply(change);
      stages.push(ask());
      await sim.sleep(DELIVERY_MS);
      this.#sendDependents(change);
      await sim.sleep(DELIVERY_MS);
      await sim.poll(() => change.point!.isWritten, BATCHING_MS, 5);
    }
    // The end of one fsync must not release what needs the next.
    await sim.until("the first change is committed", () => this.#committed > 0);
    const late = ask();
    const answers = await Promise.all(stages);
    for (const [stage, each] of answers.entries()) this.#compare(probes, answers, stage, each);
    this.#compare(probes, answers, this.#changes.length, await late);
    await Promise.all(this.#dependents);
    await sim.until("all changes are committed", () => this.#committed === this.#changes.length);
    await sim.sleep(DELIVERY_MS);
    for (const connection of this.#connections) connection.close();
  }

  get #committed(): number {
    return this.#changes.filter(({ point }) => point?.isSynced === true).length;
  }

  get #isOnReplica(): boolean {
    return this.bed.reader !== this.bed.master;
  }

  #connect(server = this.bed.master): Connection {
    this.#connections.push(server === this.bed.reader ? connectReader(this.bed) : server.connect());
    return this.#connections.at(-1)!;
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  async #setUp(): Promise<void> {
    const client = this.#connect();
    await client.mustAll([
      ["CONFIG", "SET", "maxmemory", 0, "notify-keyspace-events", ""],
      ["DEBUG", "SET-ACTIVE-EXPIRE", 0],
      ["FLUSHALL"],
      ["SET", UNTOUCHED, 1],
      ...this.#changes.flatMap(({ of, prefix }) => pipelineOf([...(of.setup ?? []), "SELECT 0"], prefix)),
    ]);
    if (this.#isOnReplica) {
      await client.must("WAITAOF", 0, 1, 0);
      await this.bed.reader.must("CONFIG", "SET", "notify-keyspace-events", "");
    }
    const reads = this.#changes.flatMap(({ of, prefix }) => pipelineOf(of.reads, prefix));
    for (const observer of this.observers) {
      const connections = await observe(this.bed, observer, reads);
      connections[0]!.onPush = (push) => this.#onPush(observer, push);
      this.#connections.push(...connections);
    }
    for (const change of this.#changes) {
      const before = change.of.waiter?.before;
      if (before === undefined) continue;
      change.waiter = this.#connect(change.of.waiter!.isRead === true ? this.bed.reader : this.bed.master);
      const requests = pipelineOf([before], change.prefix);
      if (change.of.waiter!.after === undefined) this.#expectToWait(change, requests, change.waiter);
      else await change.waiter.mustAll(requests);
    }
  }

  #probes(): Probe[] {
    const { sim, reader, peer } = this.bed;
    const probes = KEYSPACE_READS.flatMap((read): Probe[] => {
      const requests = pipelineOf([read], TAG);
      return [requests, sim.random.pick(WRAPPERS)(requests)].map((each) => ({
        server: reader,
        requests: each,
      }));
    });
    for (const change of this.#changes)
      for (const read of change.of.reads) {
        const requests = pipelineOf([read], change.prefix);
        probes.push({ server: reader, requests, reveals: change });
        if (peer !== undefined && !this.#isOnReplica && FAN_OUT.test(String(read)))
          probes.push({ server: peer, requests });
        for (const wrap of WRAPPERS) probes.push({ server: reader, requests: wrap(requests) });
      }
    return probes;
  }

  async #ask({ server, requests }: Probe, client = this.#connect(server)): Promise<Answer[]> {
    const answers = client.send(requests).map(async (pending) => {
      const reply = stable(await pending);
      if (reply === NO_REPLY) throw new Error(`${describe(requests)} got no reply`);
      return { reply, committed: this.#committed };
    });
    return Promise.all(answers);
  }

  async #apply(change: Change): Promise<void> {
    const { bed } = this;
    const { of, prefix } = change;
    change.point = new CommitPoint(bed.inSync);
    change.masterPoint = new CommitPoint([bed.master]);
    const { changes } = bed.master.node!.layers.writes;
    const { loggedBytes } = changes;
    await of.cause?.(bed, prefix);
    if (of.change !== undefined) {
      const requests = pipelineOf(of.change, prefix);
      const isPlain = of.isUnwrapped === true || bed.sim.random.chance(0.5);
      this.#expectToWait(change, isPlain ? requests : bed.sim.random.pick(WRAPPERS)(requests));
    }
    // A large request takes several round trips, or several steps.
    await bed.sim.until(`${of.name} has run`, () => changes.loggedBytes > loggedBytes, 200, 1);
    await bed.sim.sleep(DELIVERY_MS);
  }

  /** These requests follow the reads, because a write that changes nothing may make later reads wait too. */
  #sendDependents(change: Change): void {
    const { of, prefix } = change;
    for (const request of of.dependents ?? []) this.#expectToWait(change, pipelineOf([request], prefix));
    if (of.waiter?.after !== undefined)
      this.#expectToWait(change, pipelineOf(of.waiter.after, prefix), change.waiter);
  }

  /** Sends requests whose last reply reveals the change. */
  #expectToWait(change: Change, requests: Pipeline, client = this.#connect()): void {
    const check = async (): Promise<void> => {
      const { reply } = (await this.#ask({ server: this.bed.master, requests }, client)).at(-1)!;
      if (client.host !== this.bed.reader.host) return; // a master does not wait for this replica
      this.#count("dependentReplies");
      if (change.point?.isSynced !== true)
        throw leak(change, `the reply ${show(reply)} to ${describe(requests)}`);
    };
    this.#dependents.push(this.bed.sim.spawn(check()));
  }

  #onPush(observer: Observer, push: Plain): void {
    const change = this.#changes.find((each) => each.point !== undefined && isAbout(each, observer, push));
    if (change === undefined) return;
    this.#count(`output to ${observer}`);
    // In a cluster, a message reaches a replica over the bus, and not in the stream.
    const isFromBus = observer === "a subscriber" && this.#isOnReplica && this.bed.peer !== undefined;
    if (!(isFromBus ? change.masterPoint : change.point)!.isSynced)
      this.bed.sim.fail(leak(change, `the output ${show(push)} to ${observer}`));
  }

  /** Checks the answers to the probes that ran after `stage` changes. */
  #compare(
    probes: readonly Probe[],
    stages: readonly Answer[][][],
    stage: number,
    answers: Answer[][],
  ): void {
    for (const [i, { requests, reveals, server }] of probes.entries()) {
      for (const [j, { reply, committed }] of answers[i]!.entries()) {
        if (committed >= stage) continue;
        this.#count("repliesDuringFsync");
        const expected = stages[committed]![i]![j]!.reply;
        if (isDeepStrictEqual(reply, expected)) continue;
        const text = `${server.name}'s reply ${show(reply)} instead of ${show(expected)} to ${describe(requests)}`;
        throw leak(reveals ?? this.#changes[stage - 1]!, text);
      }
      if (reveals === undefined || reveals !== this.#changes[stage - 1]) continue;
      const [before, after] = [stages[stage - 1]![i]!.at(-1)!.reply, answers[i]!.at(-1)!.reply];
      if (isDeepStrictEqual(before, after))
        throw new Error(
          `${reveals.of.name} does not change the reply ${show(after)} to ${describe(requests)}`,
        );
      this.#count("changedReplies");
    }
  }
}

function isAbout({ of, prefix }: Change, observer: Observer, push: Plain): boolean {
  if (observer !== "MONITOR") {
    const isFlush = of.isLast === true && Array.isArray(push) && push.at(-1) === null;
    return isFlush || JSON.stringify(push).includes(prefix);
  }
  if (of.change === undefined) return String(push).includes(`] "SET" "${prefix}`);
  if (of.cause !== undefined || of.runsLater === true) return false;
  const writes = pipelineOf(of.change, prefix).filter(
    ([name]) => !/^(MULTI|EXEC|SELECT|EVAL)$/.test(String(name)),
  );
  return writes.some((write) => String(push).includes(`] ${printRequest(write.slice(0, 2))}`));
}

const leak = ({ of }: Change, output: string): Leak =>
  new Leak(`${of.name}: ${output} reveals an uncommitted write`);
