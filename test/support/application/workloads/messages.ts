// Ordinary Pub/Sub on a pinned database, with a subscriber at the proxy of every host. From its confirmation on,
// a subscriber receives every acknowledged message once and in order, until its connection closes. The connection
// may close only if the database's master or the subscriber's host has failed.
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { Client } from "../../client.ts";
import { eventually } from "../../eventually.ts";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import { plain } from "../../resp.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { type Address, RoutedClient } from "../routed-client.ts";
import {
  type Interval,
  PINNED_DATABASE,
  type PortableContext,
  type PortableKind,
  type Workload,
} from "../workload.ts";

const CHANNEL = "app:messages";
const PATTERN = "app:message[s]";
/** The longest delay of a timer. */
const FOREVER_MS = 2 ** 31 - 1;

interface Subscriber {
  readonly client: Client;
  /** The messages that have arrived since the last checkpoint. */
  readonly received: number[];
}

class MessageWorkload implements Workload<Interval> {
  readonly counts = { "delivered messages": 0, "uncertain messages": 0, "closed subscribers": 0 };
  readonly #publishers = new Map<Address, RoutedClient>();
  readonly #subscribers = new Map<Address, Subscriber>();
  /** Each message without a reply, with the hosts that have delivered it. It may arrive at any time, but once. */
  readonly #uncertain = new Map<number, Set<Address>>();
  #acknowledged: number[] = [];
  #nextMessage = 0;
  #period!: Interval;

  constructor(private readonly context: PortableContext) {
    const { entries, database, access, scope } = context;
    for (const entry of entries)
      this.#publishers.set(entry, new RoutedClient([entry], access).inDatabase(database));
    scope.defer(() => {
      for (const publisher of this.#publishers.values()) publisher.close();
      for (const { client } of this.#subscribers.values()) client.close();
    });
  }

  async begin(period: Interval): Promise<void> {
    this.#period = period;
    for (const entry of this.context.entries)
      if (this.#subscribers.get(entry)?.client.isClosed !== false)
        await eventually(() => this.#subscribe(entry), SETTLE_MS, `a subscription at ${entry.host}`);
  }

  async #subscribe(entry: Address): Promise<true> {
    const { database, access, random } = this.context;
    this.#subscribers.get(entry)?.client.close();
    const client = await Client.open(entry.port, { ...access, host: entry.host });
    const subscriber: Subscriber = { client, received: [] };
    this.#subscribers.set(entry, subscriber);
    await client.ok("SELECT", database);
    await (random.chance(0.5) ? client.must("SUBSCRIBE", CHANNEL) : client.must("PSUBSCRIBE", PATTERN));
    const receive = async (): Promise<void> => {
      for (;;) {
        const frame = plain((await client.read(FOREVER_MS)).value) as string[];
        subscriber.received.push(Number(frame.at(-1)));
      }
    };
    receive().catch(() => client.close());
    return true;
  }

  async step(): Promise<boolean> {
    const { entries, random } = this.context;
    const entry = random.pick(entries.filter(({ host }) => !this.#period.isVictim(host)));
    const message = this.#nextMessage++;
    const { kind } = await this.#publishers.get(entry)!.send("PUBLISH", CHANNEL, message);
    if (kind === "acknowledged") this.#acknowledged.push(message);
    if (kind === "uncertain") this.#uncertain.set(message, new Set());
    return kind === "acknowledged";
  }

  async verify(period: Interval): Promise<void> {
    const subscribers = [...this.#subscribers];
    const last = this.#acknowledged.at(-1)!;
    await untilNoProblems("the last message has arrived", async () =>
      subscribers
        .filter(([, { client, received }]) => !client.isClosed && !received.includes(last))
        .map(([{ host }]) => `the subscriber at ${host} is connected, but lacks message ${last}`),
    );
    const closed = subscribers.filter(([, { client }]) => client.isClosed).map(([entry]) => entry);
    const isSteady = await period.readSlotSteadiness();
    if (isSteady(pinnedSlotOf(PINNED_DATABASE)!) && !period.hasUnplannedFailure) {
      const unexcused = closed.filter(({ host }) => !period.isVictim(host));
      assertNone(unexcused.map(({ host }) => `the proxy of ${host} has closed a pinned subscriber`));
    }
    for (const [entry, { received }] of subscribers) this.#checkSequence(entry, received.splice(0));
    this.counts["closed subscribers"] += closed.length;
    this.counts["uncertain messages"] = this.#uncertain.size;
    this.#acknowledged = [];
  }

  /** Throws unless the messages, without the uncertain ones, are a prefix of the acknowledged messages. */
  #checkSequence(entry: Address, received: readonly number[]): void {
    const subject = `the subscriber at ${entry.host}`;
    let count = 0;
    for (const message of received) {
      const deliveries = this.#uncertain.get(message);
      if (deliveries?.has(entry)) throw new Error(`${subject} received message ${message} twice`);
      if (deliveries !== undefined) deliveries.add(entry);
      else if (message === this.#acknowledged[count]) count++;
      else throw new Error(`${subject} received message ${message} instead of ${this.#acknowledged[count]}`);
    }
    this.counts["delivered messages"] += count;
  }
}

export const messages: PortableKind = {
  name: "messages",
  rules: `&${CHANNEL} &${PATTERN} +select +publish +subscribe +psubscribe`,
  minimums: { "delivered messages": 500 },
  start: async (context) => new MessageWorkload(context),
};
