// Ordinary Pub/Sub on a pinned database, with a subscriber at the proxy of every host. From its confirmation on,
// a subscriber receives every acknowledged message once and in order, until its connection closes. The connection
// may close only if the database's master or the subscriber's host has failed.
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { Client } from "../../client.ts";
import { eventually } from "../../eventually.ts";
import { type Host, SETTLE_MS } from "../../hosts/host-group.ts";
import { plain } from "../../resp.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import type { Period } from "../period.ts";
import { RoutedClient } from "../routed-client.ts";
import { PINNED_DATABASE, type Workload, type WorkloadContext, type WorkloadKind } from "../workload.ts";

const CHANNEL = "app:messages";
const PATTERN = "app:message[s]";
/** The longest delay of a timer. */
const FOREVER_MS = 2 ** 31 - 1;

interface Subscriber {
  readonly client: Client;
  /** The messages that have arrived since the last checkpoint. */
  readonly received: number[];
}

class MessageWorkload implements Workload {
  readonly counts = { "delivered messages": 0, "uncertain messages": 0, "closed subscribers": 0 };
  readonly #publishers = new Map<Host, RoutedClient>();
  readonly #subscribers = new Map<Host, Subscriber>();
  /** Each message without a reply, with the hosts that have delivered it. It may arrive at any time, but once. */
  readonly #uncertain = new Map<number, Set<Host>>();
  #acknowledged: number[] = [];
  #nextMessage = 0;
  #period!: Period;

  constructor(private readonly context: WorkloadContext) {
    const { group, access, scope } = context;
    for (const host of group.hosts) {
      const proxy = { host: host.site.address, port: group.proxyPort };
      this.#publishers.set(host, new RoutedClient([proxy], access).inDatabase(PINNED_DATABASE));
    }
    scope.defer(() => {
      for (const publisher of this.#publishers.values()) publisher.close();
      for (const { client } of this.#subscribers.values()) client.close();
    });
  }

  async begin(period: Period): Promise<void> {
    this.#period = period;
    for (const host of this.context.group.hosts)
      if (this.#subscribers.get(host)?.client.isClosed !== false)
        await eventually(() => this.#subscribe(host), SETTLE_MS, `a subscription at ${host.site.name}`);
  }

  async #subscribe(host: Host): Promise<true> {
    const { group, access, random } = this.context;
    this.#subscribers.get(host)?.client.close();
    const client = await Client.open(group.proxyPort, { ...access, host: host.site.address });
    const subscriber: Subscriber = { client, received: [] };
    this.#subscribers.set(host, subscriber);
    await client.ok("SELECT", PINNED_DATABASE);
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
    const { group, random } = this.context;
    const host = random.pick(group.hosts.filter((each) => !this.#period.victims.has(each)));
    const message = this.#nextMessage++;
    const { kind } = await this.#publishers.get(host)!.send("PUBLISH", CHANNEL, message);
    if (kind === "acknowledged") this.#acknowledged.push(message);
    if (kind === "uncertain") this.#uncertain.set(message, new Set());
    return kind === "acknowledged";
  }

  async verify(period: Period): Promise<void> {
    const subscribers = [...this.#subscribers];
    const last = this.#acknowledged.at(-1)!;
    await untilNoProblems("the last message has arrived", async () =>
      subscribers
        .filter(([, { client, received }]) => !client.isClosed && !received.includes(last))
        .map(([{ site }]) => `the subscriber at ${site.name} is connected, but lacks message ${last}`),
    );
    const closed = subscribers.filter(([, { client }]) => client.isClosed).map(([host]) => host);
    const isSteady = await period.readSlotSteadiness();
    if (isSteady(pinnedSlotOf(PINNED_DATABASE)!) && !period.hasUnplannedFailure) {
      const unexcused = closed.filter((host) => !period.victims.has(host));
      assertNone(unexcused.map(({ site }) => `the proxy of ${site.name} has closed a pinned subscriber`));
    }
    for (const [host, { received }] of subscribers) this.#checkSequence(host, received.splice(0));
    this.counts["closed subscribers"] += closed.length;
    this.counts["uncertain messages"] = this.#uncertain.size;
    this.#acknowledged = [];
  }

  /** Throws unless the messages, without the uncertain ones, are a prefix of the acknowledged messages. */
  #checkSequence(host: Host, received: readonly number[]): void {
    const subject = `the subscriber at ${host.site.name}`;
    let count = 0;
    for (const message of received) {
      const deliveries = this.#uncertain.get(message);
      if (deliveries?.has(host)) throw new Error(`${subject} received message ${message} twice`);
      if (deliveries !== undefined) deliveries.add(host);
      else if (message === this.#acknowledged[count]) count++;
      else throw new Error(`${subject} received message ${message} instead of ${this.#acknowledged[count]}`);
    }
    this.counts["delivered messages"] += count;
  }
}

export const messages: WorkloadKind = {
  name: "messages",
  rules: `&${CHANNEL} &${PATTERN} +select +publish +subscribe +psubscribe`,
  minimums: { "delivered messages": 500 },
  start: async (context) => new MessageWorkload(context),
};
