// Generates the random conversations of several connections to one database. A single server has exactly one
// right answer to each step, provided that a step starts after the previous step has ended.
import { createHash } from "node:crypto";
import type { Random } from "../../support/random.ts";
import {
  BROADCAST_KEY,
  type ConversationStep,
  DATABASE,
  KEYS,
  type Request,
  type SendStep,
} from "../harness/conversation.ts";

const CONNECTION_COUNT = 6;
const CHANNELS = ["news", "notes", "sport"];
/** By the prefix of the command. No channel matches two patterns, because Redis would deliver in random order. */
const SUBSCRIPTIONS = {
  "": [...CHANNELS, `__keyevent@${DATABASE}__:set`, `__keyspace@${DATABASE}__:list`],
  P: ["n*", "s?ort", `__keyspace@${DATABASE}__:key:*`],
  S: CHANNELS,
};
const SCRIPTS = [
  "return redis.call('INCR', KEYS[1])",
  "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('PUBLISH', 'news', ARGV[1])",
  "return redis.call('SPUBLISH', 'sport', ARGV[1])",
  "return {redis.call('GET', KEYS[1]), redis.call('RPUSH', 'list', ARGV[1])}",
  "redis.call('INCR', KEYS[1]) return redis.error_reply('FAILED after a write')",
];
/** Each of these requests aborts a transaction. */
const INVALID_REQUESTS: readonly Request[] = [["GET"], ["NOSUCHCOMMAND", "x"], ["PUBLISH", "news"]];

type Phase =
  | { readonly kind: "ready" | "silent" }
  | { readonly kind: "multi"; readonly isAborted: boolean }
  | { readonly kind: "blocked"; readonly wakeUp: Request };

class Connection {
  phase: Phase = { kind: "ready" };
  isTracking = false;
  readonly subscriptions = { "": new Set<string>(), P: new Set<string>(), S: new Set<string>() };

  constructor(
    readonly index: number,
    readonly protocol: 2 | 3,
    /** The digests of the scripts that the connection has sent. */
    readonly digests: string[] = [],
  ) {}

  get isSubscribed(): boolean {
    return Object.values(this.subscriptions).some(({ size }) => size > 0);
  }

  get acceptsAllCommands(): boolean {
    return this.phase.kind === "ready" && (this.protocol === 3 || !this.isSubscribed);
  }

  send(requests: readonly Request[], details: Partial<SendStep> = {}): SendStep {
    return { kind: "send", connection: this.index, requests, until: "pong", ...details };
  }
}

export class ConversationGenerator {
  readonly #connections: Connection[] = [];
  #serial = 0;

  constructor(private readonly random: Random) {}

  /** Returns the next few steps. */
  next(): ConversationStep[] {
    const { random } = this;
    if (this.#connections.length < CONNECTION_COUNT) return this.#open(this.#connections.length);
    const connection = random.pick(this.#connections);
    if (random.chance(0.03)) return this.#close(connection);
    if (connection.phase.kind === "multi" && random.chance(0.1)) return this.#reset(connection);
    if (connection.phase.kind !== "ready") return this.#makeReady(connection);
    if (connection.acceptsAllCommands) return this.#anySteps(connection);
    return random.weighted<ConversationStep[]>([
      [5, () => [connection.send(this.#several(3, () => this.#subscription(connection)))]],
      [2, () => [connection.send([["PING"], ["INCR", "key:a"], ["PUBLISH", "news", "refused"]])]],
      [2, () => [{ kind: "listen", connection: connection.index }]],
      [3, () => this.#reset(connection)],
    ]);
  }

  /** Returns the steps that collect every outstanding reply and push, and read the data. */
  finish(): ConversationStep[] {
    const steps = this.#connections.flatMap((each) => [...this.#makeReady(each), ...this.#reset(each)]);
    const reads = [["MGET", ...KEYS], ["LRANGE", "list", 0, -1], ["DBSIZE"]];
    return [...steps, this.#connections[0]!.send(reads)];
  }

  #anySteps(connection: Connection): ConversationStep[] {
    const { random } = this;
    const key = random.pick(KEYS);
    const send = (...requests: Request[]): SendStep[] => [connection.send(requests)];
    return random.weighted<ConversationStep[]>([
      [20, () => send(...this.#commands(8))],
      [2, () => send(...this.#commands(80))],
      [2, () => send(this.#command(), random.pick(INVALID_REQUESTS), this.#command())],
      [8, () => [this.#begin(connection)]],
      [8, () => this.#wholeTransaction(connection)],
      [6, () => [connection.send([["WATCH", random.pick([key, "constant"])]], { watch: "start" })]],
      [1, () => [connection.send([["UNWATCH"]], { watch: "end" })]],
      [5, () => send(this.#newScript(connection), ...this.#commands(3))],
      [0.3, () => send(this.#command(), ["SCRIPT", "FLUSH"], ["SCRIPT", "EXISTS", this.#digest()])],
      [4, () => [this.#block(connection)]],
      [0.3, () => send(["BLPOP", "empty", 0.001], this.#command())],
      [9, () => send(this.#command(), this.#subscription(connection), this.#publication())],
      [2, () => [{ kind: "listen", connection: connection.index }]],
      [connection.protocol === 3 ? 4 : 0, () => [this.#toggleTracking(connection)]],
      [connection.isTracking ? 15 : 1, () => [connection.send([["GET", key]], { cachedKey: key })]],
      // A server merges the broadcasts of one event-loop iteration, so such a step has only one write.
      [3, () => send(["INCR", BROADCAST_KEY])],
      [2, () => send(["CLIENT", "REPLY", "SKIP"], ...this.#commands(3))],
      [2, () => [this.#silence(connection)]],
      [1, () => this.#reset(connection)],
    ]);
  }

  #several(max: number, make: () => Request): Request[] {
    return Array.from({ length: this.random.between(1, max) }, make);
  }

  #commands(max: number): Request[] {
    return this.#several(max, () => this.#command());
  }

  /** Returns a request that has one reply, and that a transaction can queue. */
  #command(): Request {
    const { random } = this;
    const [key, other, value] = [random.pick(KEYS), random.pick(KEYS), this.#serial++];
    return random.weighted<Request>([
      [4, () => ["INCR", key]],
      [2, () => ["SET", key, value]],
      [1, () => ["MSET", key, value, other, value]],
      [3, () => ["MGET", key, other]],
      [1, () => ["DEL", key, other]],
      [2, () => ["RPUSH", "list", value]],
      [1, () => ["LPOP", "list", 4]],
      [1, () => ["INCRBY", key, "text"]],
      [4, () => ["EVALSHA", this.#digest(), 1, key, value]],
      [5, () => this.#publication()],
      [7, () => this.#keylessCommand()],
    ]);
  }

  #publication(): Request {
    const { random } = this;
    return [random.chance(0.7) ? "PUBLISH" : "SPUBLISH", random.pick(CHANNELS), this.#serial++];
  }

  #keylessCommand(): Request {
    const { random } = this;
    return random.pick<Request>([
      ["PING"],
      ["ECHO", this.#serial++],
      ["INFO", "cpu"],
      ["DBSIZE"],
      ["SELECT", DATABASE],
      ["CLIENT", "SETNAME", random.pick([`name-${this.#serial}`, `name-${this.#serial}`, "", "a space"])],
      ["CLIENT", "GETNAME"],
      ["SCRIPT", "EXISTS", this.#digest(), this.#digest()],
      ["PUBSUB", random.pick(["NUMSUB", "SHARDNUMSUB"]), ...CHANNELS],
      ["PUBSUB", random.pick(["CHANNELS", "SHARDCHANNELS"]), random.pick(CHANNELS)],
      ["PUBSUB", "NUMPAT"],
    ]);
  }

  /** Returns the digest of a script that an open connection has sent, or an unknown digest. */
  #digest(): string {
    return this.random.pick(["0".repeat(40), ...this.#connections.flatMap(({ digests }) => digests)]);
  }

  #newScript({ digests }: Connection): Request {
    const { random } = this;
    const source = `${random.pick(SCRIPTS)} -- ${this.#serial++}`;
    digests.push(createHash("sha1").update(source).digest("hex"));
    return random.chance(0.3) ? ["SCRIPT", "LOAD", source] : ["EVAL", source, 1, random.pick(KEYS), 0];
  }

  #subscription({ subscriptions }: Connection): Request {
    const { random } = this;
    const prefix = random.pick(["", "P", "S"] as const);
    const current = subscriptions[prefix];
    const names = random.shuffle(SUBSCRIPTIONS[prefix]).slice(0, random.between(1, 2));
    if (random.chance(0.55)) {
      for (const name of names) current.add(name);
      return [`${prefix}SUBSCRIBE`, ...names];
    }
    // Without arguments, Redis would confirm several channels in random order.
    if (current.size <= 1 && random.chance(0.7)) {
      current.clear();
      return [`${prefix}UNSUBSCRIBE`];
    }
    for (const name of names) current.delete(name);
    return [`${prefix}UNSUBSCRIBE`, ...names];
  }

  /** Redis 7.0 corrupts the reply of EXEC if the transaction sends a message to its own connection. */
  #queued({ isSubscribed }: Connection, max: number): Request[] {
    if (!isSubscribed) return this.#commands(max);
    return this.#several(max, () =>
      this.random.chance(0.5) ? this.#keylessCommand() : ["HINCRBY", "transactions", "count", 1],
    );
  }

  #begin(connection: Connection): SendStep {
    const { random } = this;
    const queued = this.#queued(connection, 5);
    const isAborted = random.chance(0.15);
    if (isAborted) queued.push(random.pick(INVALID_REQUESTS));
    if (random.chance(0.2))
      queued.push(random.pick<Request>([["MULTI"], ["WATCH", "key:a"], ["BLPOP", "empty", 0]]));
    connection.phase = { kind: "multi", isAborted };
    return connection.send([["MULTI"], ...random.shuffle(queued)], { until: "replies" });
  }

  #commit(connection: Connection, before: readonly Request[]): SendStep {
    const { phase } = connection;
    connection.phase = { kind: "ready" };
    const verb = this.random.chance(0.1) ? "DISCARD" : "EXEC";
    const canRun = verb === "EXEC" && phase.kind === "multi" && !phase.isAborted;
    return connection.send([...before, [verb]], { watch: canRun ? "check" : "end" });
  }

  #wholeTransaction(connection: Connection): SendStep[] {
    const step = this.#commit(connection, [this.#command(), ...this.#begin(connection).requests]);
    if (this.random.chance(0.5)) return [step];
    // Without a watched key, EXEC need not be the last request.
    return [connection.send([["UNWATCH"], ...step.requests, ...this.#commands(3)], { watch: "end" })];
  }

  /** Each pop has its own key, so its result does not depend on when the request reaches the server. */
  #block(connection: Connection): SendStep {
    const key = `queue:${this.#serial++}`;
    const pop = this.random.pick<Request>([
      ["BLPOP", "empty", key, 0],
      ["BRPOP", key, 600],
      ["BLMOVE", key, "taken", "LEFT", "RIGHT", 0],
      ["BLMPOP", 0, 1, key, "LEFT"],
      ["BZPOPMIN", key, 600],
    ]);
    const wakeUp = pop[0] === "BZPOPMIN" ? ["ZADD", key, 1, "job"] : ["RPUSH", key, "job"];
    connection.phase = { kind: "blocked", wakeUp };
    const rest = this.random.chance(0.5) ? [["HINCRBY", "pops", "count", 1]] : [];
    return connection.send([pop, ...rest], { until: "sent" });
  }

  #toggleTracking(connection: Connection): SendStep {
    connection.isTracking = !connection.isTracking;
    if (!connection.isTracking)
      return connection.send([["CLIENT", "TRACKING", "OFF"]], { endsTracking: true });
    const options = this.random.pick([[], [], ["NOLOOP"], ["BCAST", "PREFIX", BROADCAST_KEY, "NOLOOP"]]);
    return connection.send([["CLIENT", "TRACKING", "ON", ...options]]);
  }

  #silence(connection: Connection): SendStep {
    connection.phase = { kind: "silent" };
    return connection.send([["CLIENT", "REPLY", "OFF"], ...this.#commands(4)], { until: "receipt" });
  }

  #makeReady(connection: Connection): ConversationStep[] {
    const { phase } = connection;
    if (phase.kind === "ready") return [];
    if (phase.kind === "multi") return [this.#commit(connection, this.#queued(connection, 2).slice(1))];
    connection.phase = { kind: "ready" };
    if (phase.kind === "blocked") return [{ kind: "observe", request: phase.wakeUp }, connection.send([])];
    return [connection.send([this.#command(), ["CLIENT", "REPLY", "ON"]])];
  }

  /** Replaces the model of a connection, and returns the requests that set the connection up. */
  #handshake(index: number, digests?: string[]): SendStep {
    const { random } = this;
    const connection = new Connection(index, random.pick([2, 3] as const), digests);
    this.#connections[index] = connection;
    const requests: Request[] = [["SELECT", DATABASE]];
    if (connection.protocol === 3) requests.push(["HELLO", 3]);
    if (random.chance(0.5)) requests.push(["CLIENT", "SETNAME", `first-${this.#serial++}`]);
    return connection.send(random.shuffle(requests));
  }

  #open(index: number): ConversationStep[] {
    return [{ kind: "open", connection: index }, this.#handshake(index)];
  }

  #reset(connection: Connection): SendStep[] {
    const { requests } = this.#handshake(connection.index, connection.digests);
    return [connection.send([["RESET"], ...requests], { watch: "end", endsTracking: true })];
  }

  #close(connection: Connection): ConversationStep[] {
    const { index, isSubscribed } = connection;
    const steps: ConversationStep[] = [];
    // This channel shows when the server has dropped the connection's subscriptions.
    const channel = isSubscribed ? `closing:${this.#serial++}` : undefined;
    if (channel !== undefined)
      steps.push(...this.#makeReady(connection), connection.send([["SUBSCRIBE", channel]]));
    else if (connection.acceptsAllCommands) steps.push(connection.send([]));
    const lastRequests = connection.acceptsAllCommands ? this.#commands(8) : [];
    steps.push({ kind: "close", connection: index, lastRequests, channel });
    const { phase } = connection;
    if (phase.kind === "blocked")
      for (const request of [phase.wakeUp, ["DEL", phase.wakeUp[1]!]])
        steps.push({ kind: "observe", request });
    return [...steps, ...this.#open(index)];
  }
}
