// Keyspace notifications through the proxy of every host. Each acknowledged key causes one `set` and one `expired`
// event at each subscriber. docs/operators/proxy/README.md allows a loss only while a connection is down or the
// proxy has not found a new master. An event may therefore be missing only if its key's master has changed, or if
// the fault has hit that master's or the subscriber's host. Only the first two cases can also repeat an event.
import { Client } from "../../client.ts";
import { eventually } from "../../eventually.ts";
import { type Host, SETTLE_MS } from "../../hosts/host-group.ts";
import { plain } from "../../resp.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import type { Master, Period } from "../period.ts";
import { RoutedClient } from "../routed-client.ts";
import type { Workload, WorkloadContext, WorkloadKind } from "../workload.ts";

const PREFIX = "app:event:";
const CHANNEL_PREFIX = "__keyevent@0__:";
const EVENTS = ["set", "expired"];
const LIFETIME_MS = 100;
/** The longest delay of a timer. */
const FOREVER_MS = 2 ** 31 - 1;
/** An event about a key of an earlier period than these counts as invented. */
const REMEMBERED_PERIODS = 3;

interface KeyRecord {
  readonly key: string;
  readonly periodIndex: number;
  /** True if a step wrote the key and the write was acknowledged. */
  isRequired: boolean;
  /** True until all its events have come from a steady master. A failover can repeat an event. */
  mayRepeat: boolean;
  /** Each delivered event, as `HOST EVENT`. */
  readonly deliveries: string[];
}

interface Proxy {
  readonly host: Host;
  readonly writer: RoutedClient;
  subscriber?: Client;
}

const countOf = ({ deliveries }: KeyRecord, { host }: Proxy, event: string): number =>
  deliveries.filter((each) => each === `${host.site.name} ${event}`).length;

class EventWorkload implements Workload {
  readonly counts = { "required events": 0, "excused losses": 0, "periods with all shards and proxies": 0 };
  readonly #proxies: Proxy[];
  readonly #records = new Map<string, KeyRecord>();
  readonly #strayEvents: string[] = [];
  #nextKey = 0;
  #period!: Period;

  constructor(private readonly context: WorkloadContext) {
    const { group, access, scope } = context;
    this.#proxies = group.hosts.map((host) => ({
      host,
      writer: new RoutedClient([{ host: host.site.address, port: group.proxyPort }], access),
    }));
    scope.defer(() => {
      for (const { writer, subscriber } of this.#proxies)
        for (const each of [writer, subscriber]) each?.close();
    });
  }

  /** Waits until each proxy delivers the events of each master. From then on, nothing excuses a loss but a fault. */
  async begin(period: Period): Promise<void> {
    this.#period = period;
    const prepare = async (proxy: Proxy): Promise<void> => {
      if (proxy.subscriber?.isClosed !== false) await eventually(() => this.#subscribe(proxy), SETTLE_MS);
      for (const master of period.owners.masters) await this.#untilDelivering(proxy, master);
    };
    await Promise.all(this.#proxies.map(prepare));
  }

  async #untilDelivering(proxy: Proxy, master: Master): Promise<void> {
    const probes: KeyRecord[] = [];
    const hasArrived = async (): Promise<boolean> => {
      while (this.#period.owners.of(`${PREFIX}${this.#nextKey}`) !== master) this.#nextKey++;
      const probe = this.#newRecord();
      if (await this.#write(proxy, probe)) probes.push(probe);
      return probes.some((each) => countOf(each, proxy, "set") > 0);
    };
    const what = `the proxy of ${proxy.host.site.name} delivers an event of the master ${master.host}:${master.port}`;
    await eventually(hasArrived, SETTLE_MS, what);
  }

  async #subscribe(proxy: Proxy): Promise<boolean> {
    const { group, access } = this.context;
    const { address, name } = proxy.host.site;
    proxy.subscriber?.close();
    const client = (proxy.subscriber = await Client.open(group.proxyPort, { ...access, host: address }));
    // A channel and a pattern are routed by different rules.
    const requests = [
      ["SUBSCRIBE", `${CHANNEL_PREFIX}expired`],
      ["PSUBSCRIBE", `${CHANNEL_PREFIX}se[t]`],
    ];
    const confirmations: string[] = [];
    const receive = async (): Promise<void> => {
      for (;;) {
        const reply = plain((await client.read(FOREVER_MS)).value) as string[];
        if (!reply[0]!.endsWith("message")) confirmations.push(String(reply));
        else this.#onEvent(name, reply.at(-2)!.slice(CHANNEL_PREFIX.length), reply.at(-1)!);
      }
    };
    receive().catch(() => client.close());
    for (const request of requests) client.write(`${request.join(" ")}\r\n`);
    await eventually(() => confirmations.length === requests.length, "the subscriptions have replies");
    assertNone(confirmations.filter((reply) => reply.startsWith("-")));
    return true;
  }

  #onEvent(hostName: string, event: string, key: string): void {
    const record = this.#records.get(key);
    if (record !== undefined) record.deliveries.push(`${hostName} ${event}`);
    else if (key.startsWith(PREFIX))
      this.#strayEvents.push(`${hostName} delivered ${event} for the unknown ${key}`);
  }

  async step(): Promise<boolean> {
    const proxy = this.context.random.pick(
      this.#proxies.filter(({ host }) => !this.#period.victims.has(host)),
    );
    const record = this.#newRecord();
    return (record.isRequired = await this.#write(proxy, record));
  }

  #newRecord(): KeyRecord {
    const key = `${PREFIX}${this.#nextKey++}`;
    const record = {
      key,
      periodIndex: this.#period.index,
      isRequired: false,
      mayRepeat: true,
      deliveries: [],
    };
    this.#records.set(key, record);
    return record;
  }

  async #write({ writer }: Proxy, { key }: KeyRecord): Promise<boolean> {
    return (await writer.send("SET", key, "", "PX", LIFETIME_MS)).kind === "acknowledged";
  }

  async verify(period: Period): Promise<void> {
    const records = [...this.#records.values()];
    const written = records.filter(
      ({ periodIndex, isRequired }) => periodIndex === period.index && isRequired,
    );
    const spared = this.#proxies.filter(({ host }) => !period.victims.has(host));
    const disconnected = spared.filter(({ subscriber }) => subscriber!.isClosed);
    // A proxy must close the subscribers of a master that has gone silent.
    if (period.victims.size === 0 && !period.hasUnplannedFailure)
      assertNone(disconnected.map(({ host }) => `the proxy of ${host.site.name} has closed its subscriber`));
    const proxies = spared.filter((proxy) => !disconnected.includes(proxy));
    let steady = written;
    await untilNoProblems("all events have arrived", async () => {
      const isSteady = await period.readSteadiness();
      steady = written.filter(({ key }) => isSteady(key));
      return findMissing(steady, proxies);
    });
    for (const record of steady) record.mayRepeat = false;
    assertNone([...this.#strayEvents, ...records.flatMap(findRepeats)]);

    const masters = new Set(steady.map(({ key }) => period.owners.of(key)));
    if (masters.size === period.owners.masters.length && period.victims.size === 0)
      this.counts["periods with all shards and proxies"]++;
    this.counts["required events"] += steady.length * proxies.length * EVENTS.length;
    this.counts["excused losses"] += findMissing(written, this.#proxies).length;
    for (const { key, periodIndex } of records)
      if (periodIndex <= period.index - REMEMBERED_PERIODS) this.#records.delete(key);
  }
}

function findMissing(records: readonly KeyRecord[], proxies: readonly Proxy[]): string[] {
  return records.flatMap((record) =>
    proxies.flatMap((proxy) =>
      EVENTS.filter((event) => countOf(record, proxy, event) === 0).map(
        (event) => `the proxy of ${proxy.host.site.name} has not delivered ${event} for ${record.key}`,
      ),
    ),
  );
}

function findRepeats({ key, deliveries, mayRepeat }: KeyRecord): string[] {
  return deliveries
    .filter((delivery, i) => !mayRepeat && deliveries.indexOf(delivery) < i)
    .map((delivery) => `an event for ${key} arrived twice: ${delivery}`);
}

export const events: WorkloadKind = {
  name: "events",
  rules: `~${PREFIX}* &${CHANNEL_PREFIX}expired &${CHANNEL_PREFIX}se[t] +set +subscribe +psubscribe`,
  minimums: { "required events": 500, "periods with all shards and proxies": 1 },
  start: async (context) => new EventWorkload(context),
};
