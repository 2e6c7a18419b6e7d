// Where the masters are: sentinels are asked, and tell of every failover as soon as it has happened.
import { every, monotonicMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import { type Address, isSameAddress, type PoolSettings } from "../../config/proxy-settings.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Shard } from "./shard.ts";
import { isNoPasswordError } from "./reply-collector.ts";

const CONNECT_TIMEOUT_MS = 1000;
/** A sentinel that could not be reached is tried again so often, and all are asked whether something was missed. */
const POLL_INTERVAL_MS = 2000;
/** For so long after a failover a sentinel may not have heard of it. */
const STALE_REPLY_WINDOW_MS = 10_000;

export class SentinelDiscovery {
  readonly #sentinels: readonly SentinelClient[];
  #timer: Timer | undefined;
  /** By name, where a master was before a failover that was told of, and when that was. */
  readonly #former = new Map<string, { readonly address: Address; readonly atMs: number }>();

  constructor(
    { sentinels, sentinelUser, sentinelPassword }: PoolSettings,
    private readonly shards: readonly Shard[],
    private readonly log: Log,
  ) {
    const names = shards.map(({ name }) => name);
    const login = ["AUTH", ...(sentinelUser === "" ? [] : [sentinelUser]), sentinelPassword];
    this.#sentinels = sentinels.map((sentinel) => {
      const sentinelAddress = formatAddress(sentinel.host, sentinel.port);
      const reportError = (reason: string): void =>
        log.write("warning", `Cannot use sentinel ${sentinelAddress}: ${reason}`);
      return new SentinelClient(
        sentinel,
        sentinelPassword === "" ? undefined : login,
        names,
        (name, to) => this.#onMasterAddress(name, to),
        reportError,
      );
    });
  }

  start(): void {
    const poll = (): void => {
      for (const client of this.#sentinels) client.poll();
    };
    poll();
    this.#timer = every(POLL_INTERVAL_MS, poll);
  }

  stop(): void {
    this.#timer?.stop();
    for (const client of this.#sentinels) client.close();
  }

  /** @param to undefined = what sentinels say when asked is to decide */
  #onMasterAddress(name: string, to: Address | undefined): void {
    const shard = this.shards.find((each) => each.name === name);
    const address = to ?? this.#majority(name);
    if (shard === undefined || address === undefined) return;
    const before = shard.address;
    if (isSameAddress(before, address)) return;
    if (to !== undefined && before !== undefined)
      this.#former.set(name, { address: before, atMs: monotonicMs() });
    const former = this.#former.get(name);
    // Sentinels hear of a failover one after the other: most of them may still name the old master.
    if (
      to === undefined &&
      isSameAddress(former?.address, address) &&
      monotonicMs() - former!.atMs < STALE_REPLY_WINDOW_MS
    )
      return;
    this.log.write(
      before === undefined ? "notice" : "warning",
      `The master of shard ${name} is now at ${formatAddress(address.host, address.port)}`,
    );
    shard.switchMaster(address);
  }

  /** What more than half of those say that answered. */
  #majority(name: string): Address | undefined {
    const addresses = this.#sentinels.flatMap((client) => client.masters.get(name) ?? []);
    return addresses.find(
      (reported) => addresses.filter((other) => isSameAddress(other, reported)).length * 2 > addresses.length,
    );
  }
}

class SentinelClient {
  /** Where this sentinel has the masters, by name. */
  readonly masters = new Map<string, Address>();
  #subscription: Connection | undefined;
  #commandConnection: Connection | undefined;
  #isConnecting = false;
  /** What was wrong with it last, and not only for this moment. */
  #lastError = "";

  /**
   * @param login the request that a connection begins with
   * @param reportError told what is wrong with this sentinel, each time that is something else
   */
  constructor(
    private readonly sentinel: Address,
    private readonly login: readonly string[] | undefined,
    private readonly names: readonly string[],
    private readonly onMasterAddress: (name: string, to: Address | undefined) => void,
    private readonly reportError: (reason: string) => void,
  ) {}

  /** Subscribes if that is not so yet, and asks for all masters. */
  poll(): void {
    if (this.#subscription === undefined || this.#commandConnection === undefined) return this.#connect();
    for (const name of this.names)
      this.#commandConnection.send(encodeRequest(["SENTINEL", "get-master-addr-by-name", name]));
  }

  close(): void {
    const connections = [this.#subscription, this.#commandConnection];
    this.#subscription = this.#commandConnection = undefined;
    for (const connection of connections) connection?.close();
  }

  #connect(): void {
    if (this.#isConnecting) return;
    this.#isConnecting = true;
    this.close();
    const { host, port } = this.sentinel;
    const attempts = [0, 1].map(() => connect(host, port, CONNECT_TIMEOUT_MS));
    const settled = contained((results: readonly PromiseSettledResult<Connection>[]) => {
      this.#isConnecting = false;
      const connected = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
      const [subscription, commandConnection] = connected;
      if (subscription === undefined || commandConnection === undefined) {
        for (const connection of connected) connection.close();
        const refused = results.find((result) => result.status === "rejected");
        return this.#reportIfNew(reasonOf(refused?.reason));
      }
      this.#subscription = subscription;
      this.#commandConnection = commandConnection;
      this.#listen(subscription, (value) => this.#onSwitchMaster(value));
      let next = 0;
      this.#listen(commandConnection, (value) =>
        this.#onAddressReply(this.names[next++ % this.names.length]!, value),
      );
      subscription.send(encodeRequest(["SUBSCRIBE", "+switch-master"]));
      this.poll();
    });
    void Promise.allSettled(attempts).then(settled);
  }

  #listen(connection: Connection, take: (value: ReplyValue) => void): void {
    const reader = new ReplyReader();
    let isAuthenticated = this.login === undefined;
    if (this.login !== undefined) connection.send(encodeRequest(this.login));
    const onReply = (value: ReplyValue): void => {
      if (connection !== this.#subscription && connection !== this.#commandConnection) return; // refused, and closed
      if (isAuthenticated) return take(value);
      isAuthenticated = true;
      // One that asks for no password serves all the same.
      if (!(value instanceof Error) || isNoPasswordError(value.message)) return;
      this.close();
      this.#reportIfNew(value.message);
    };
    connection.handler = {
      received: (chunk) => {
        if (reader.read(chunk, onReply) !== undefined) this.close(); // no sentinel
      },
      closed: () => {
        if (connection === this.#subscription || connection === this.#commandConnection) this.close();
      },
    };
  }

  /** `message`, the channel, and `mymaster 10.0.0.1 6379 10.0.0.2 6379`: from where to where. */
  #onSwitchMaster(value: ReplyValue): void {
    if (!Array.isArray(value) || value[0] !== "message") return;
    const [name = "", , , host = "", port] = String(value[2]).split(" ");
    const address = { host, port: Number(port) };
    this.masters.set(name, address);
    this.onMasterAddress(name, address);
  }

  #onAddressReply(name: string, value: ReplyValue): void {
    if (!Array.isArray(value)) {
      this.masters.delete(name);
      return this.#reportIfNew(
        value instanceof Error ? value.message : `it does not monitor a master named ${name}`,
      );
    }
    this.#lastError = "";
    this.masters.set(name, { host: String(value[0]), port: Number(value[1]) });
    this.onMasterAddress(name, undefined);
  }

  #reportIfNew(error: string): void {
    if (error !== this.#lastError) this.reportError(error);
    this.#lastError = error;
  }
}
