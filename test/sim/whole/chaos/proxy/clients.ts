// The proxy's clients of one pinned database, or of one hash tag in database 0.
import type { Random } from "../../../../support/random.ts";
import type { Argument } from "../../../../support/resp.ts";
import type { Simulation } from "../../../io/simulation.ts";
import type { Cluster } from "../../cluster.ts";
import type { ProxyServer } from "../../proxy.ts";
import type { Server } from "../../server.ts";
import { numbersOf } from "../final-state.ts";
import type { TagHistory } from "../history.ts";
import type { Pace } from "../pace.ts";
import { checkProxy } from "./checker.ts";
import { POP_TIMEOUT_MS, ProxyHistory } from "./history.ts";
import { type Plan, plainRequest, Session } from "./session.ts";
import { Surveyor } from "./surveyor.ts";

const SCRIPT = `
redis.call('RPUSH', KEYS[1], ARGV[1])
redis.call('PUBLISH', ARGV[2], ARGV[1])
return redis.call('RPUSH', KEYS[1], ARGV[1])`;

const BURST_MS = 15;
const DIRECT_PUBLISH_INTERVAL_MS = 200;

function transactionOf(...plans: readonly Plan[]): Plan {
  return {
    appends: plans.reduce((sum, { appends = 0 }) => sum + appends, 0),
    publishes: plans.some(({ publishes }) => publishes),
    requestsOf: (id) => [["MULTI"], ...plans.flatMap(({ requestsOf }) => requestsOf(id)), ["EXEC"]],
  };
}

export class ProxyClients {
  readonly history: ProxyHistory;
  /** Undefined on a pinned database. */
  readonly surveyor: Surveyor | undefined;
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #journal: string;
  readonly #queue: string;
  readonly #channel: string;
  readonly #append: Plan = { appends: 1, requestsOf: (id) => [["RPUSH", this.#journal, id]] };
  readonly #publish: Plan = { publishes: true, requestsOf: (id) => [["PUBLISH", this.#channel, id]] };
  readonly #push: Plan = { queue: "push", requestsOf: (id) => [["RPUSH", this.#queue, id]] };
  readonly #pop: Plan = { queue: "pop", requestsOf: () => [["BLPOP", this.#queue, POP_TIMEOUT_MS / 1000]] };
  #isStopped = false;
  #burstUntilMs = 0;
  #nextBurst = Promise.withResolvers<void>();

  constructor(
    private readonly cluster: Cluster,
    private readonly proxies: readonly ProxyServer[],
    readonly place: TagHistory,
    private readonly nextId: () => number,
    private readonly pace: Pace,
  ) {
    this.#sim = cluster.sim;
    this.#random = cluster.sim.random;
    this.history = new ProxyHistory(place.isPinned);
    this.surveyor = place.isPinned ? undefined : new Surveyor(cluster, proxies, place, this.history);
    this.#journal = place.key("journal");
    this.#queue = `${place.tag}:tasks`;
    this.#channel = `channel${place.database}`;
  }

  /** Resolves after `stop`, when each client has an outcome for its last request. */
  async run(): Promise<void> {
    const [first, last] = [this.proxies[0]!, this.proxies.at(-1)!];
    const clients = [
      this.#repeat(first, (session) => this.#write(session)),
      this.#repeat(last, (session) => this.#listen(session)),
    ];
    if (this.place.isPinned)
      clients.push(
        this.#repeat(last, (session) => this.#write(session)),
        this.#repeat(first, (session) => this.#visit(session)),
      );
    else clients.push(this.#publishOnNodes(), this.surveyor!.run());
    await Promise.all(clients);
  }

  stop(): void {
    this.#isStopped = true;
    this.surveyor?.stop();
  }

  /** Makes the writers skip their pauses for a moment, so that requests meet the few milliseconds of a move. */
  startBurst(): void {
    this.#burstUntilMs = this.#sim.nowMs + BURST_MS;
    this.#nextBurst.resolve();
    this.#nextBurst = Promise.withResolvers();
  }

  /** The session is closed if its set-up has failed. */
  async #connect({ host }: ProxyServer): Promise<Session> {
    const session = new Session(this.#sim, this.history, this.nextId, host);
    const setup = [plainRequest("SELECT", this.place.database)];
    if (this.#random.chance(0.5)) setup.push(plainRequest("HELLO", 3));
    const operations = await session.send(...this.#random.shuffle(setup));
    if (operations.some(({ outcome }) => outcome !== "acknowledged")) session.close();
    return session;
  }

  async #repeat(proxy: ProxyServer, use: (session: Session) => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      const session = await this.#connect(proxy);
      await use(session);
      session.close();
      await this.#sim.sleep(this.#random.between(50, 900));
      await this.pace.throttle();
    }
  }

  #script(...command: readonly Argument[]): Plan {
    return {
      appends: 2,
      publishes: true,
      requestsOf: (id) => [[...command, 1, this.#journal, id, this.#channel]],
    };
  }

  /** Returns the SHA-1 of a new script, which no other client can supply to a node. Undefined after a failure. */
  async #sendScript(session: Session): Promise<string | undefined> {
    const source = `-- ${this.nextId()}${SCRIPT}`;
    const evaluation = this.#script("EVAL", source);
    const plan = this.#random.pick([
      evaluation,
      transactionOf(evaluation),
      plainRequest("SCRIPT", "LOAD", source),
    ]);
    return (await session.succeeds(plan)) ? Bun.SHA1.hash(source, "hex") : undefined;
  }

  async #write(session: Session): Promise<void> {
    const [sim, random] = [this.#sim, this.#random];
    const { isPinned } = this.place;
    const plans = [this.#append];
    if (isPinned)
      plans.push(this.#publish, this.#push, transactionOf(this.#append, this.#publish, this.#append));
    let hasScript = false;
    while (session.isOpen && !this.#isStopped) {
      const sha = !hasScript || random.chance(0.05) ? await this.#sendScript(session) : undefined;
      if (sha !== undefined) {
        hasScript = true;
        plans.push(this.#script("EVALSHA", sha), transactionOf(this.#append, this.#script("EVALSHA", sha)));
      }
      const pipeline = Array.from({ length: random.between(1, 3) }, () => random.pick(plans));
      if (isPinned && random.chance(0.2)) pipeline.push(this.#pop);
      await session.send(...random.shuffle(pipeline));
      if (isPinned && random.chance(0.1)) await this.#appendUnderWatch(session);
      const pauseMs = sim.nowMs < this.#burstUntilMs ? 2 : isPinned ? 500 : 1000;
      await Promise.race([sim.sleep(pauseMs * random.unit()), this.#nextBurst.promise]);
      await this.pace.throttle();
    }
  }

  async #appendUnderWatch(session: Session): Promise<void> {
    const [read] = await session.send({
      requestsOf: () => [
        ["WATCH", this.#journal],
        ["LLEN", this.#journal],
      ],
    });
    if (read?.result === undefined) return session.close();
    await this.#sim.sleep(this.#random.pick([0, 50, 300]));
    await session.send({ ...transactionOf(this.#append), watchedLength: read.result });
  }

  #listen(session: Session): Promise<void> {
    const hasEnded = (): boolean => this.#isStopped || !session.isOpen;
    return session.whileSubscribed(this.#channel, () => this.#sim.poll(hasEnded, Infinity, 100));
  }

  /** Subscribes for the duration of another client's PUBLISH. That client then sends a pipeline and closes. */
  async #visit(subscriber: Session): Promise<void> {
    const publisher = await this.#connect(this.#random.pick(this.proxies));
    await subscriber.whileSubscribed(this.#channel, () => publisher.send(this.#publish));
    const keyless = this.#random.pick([
      this.#publish,
      this.#publish,
      plainRequest("PING"),
      plainRequest("TIME"),
    ]);
    await publisher.sendAndClose(this.#append, keyless, this.#append);
  }

  /** A publisher that uses the proxy could stall together with the feed, which would hide the silence. */
  async #publishOnNodes(): Promise<void> {
    const sessions = new Map<string, Session>();
    const publish = ({ host, isRunning }: Server, plan: Plan): void => {
      if (isRunning && !sessions.get(host)?.isOpen)
        sessions.set(host, new Session(this.#sim, this.history, this.nextId, host));
      if (isRunning) void sessions.get(host)!.send(plan);
    };
    for (let round = 0; !this.#isStopped; round++) {
      const { servers } = this.cluster;
      publish(this.#random.pick(servers), this.#publish);
      if (round % 2 === 0) for (const server of servers) publish(server, { ...this.#publish, round });
      await this.#sim.sleep(DIRECT_PUBLISH_INTERVAL_MS);
    }
    for (const session of sessions.values()) session.close();
  }

  /** Reads the lists from the owner, and checks the history. The cluster must be healthy. */
  async problems(): Promise<string[]> {
    const { slot, database, isPinned, isDurable, wasInterrupted } = this.place;
    const owner = (await this.cluster.ownerOf(slot))!.connect();
    await owner.must("SELECT", database);
    const journal = numbersOf(await owner.must("LRANGE", this.#journal, 0, -1));
    const queue = isPinned ? numbersOf(await owner.must("LRANGE", this.#queue, 0, -1)) : [];
    owner.close();
    const problems = checkProxy(this.history, { journal, queue, isDurable, wasInterrupted });
    return problems.map((problem) => `proxy, database ${database}: ${problem}`);
  }
}
