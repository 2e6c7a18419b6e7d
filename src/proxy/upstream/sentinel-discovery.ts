// Finds the master of each shard through Sentinel: polls every sentinel, and subscribes to `+switch-master`
// to learn of a failover immediately.
import { type ClientOptions, RespClient, type Target } from "../../client/resp-client.ts";
import type { PoolSettings } from "../config/settings.ts";
import { addressText, type Address, isSameAddress } from "../../client/address.ts";
import { every, monotonicMs, type Timer } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { connectOptionsOf } from "./connect-options.ts";
import { withoutArguments } from "../../resp/errors.ts";
import type { ProxyShard } from "./shard.ts";

const CONNECT_TIMEOUT_MS = 1000;
/** Each poll reconnects to unreachable sentinels, and catches failovers whose message was missed. */
const POLL_INTERVAL_MS = 2000;
/** For this long after a failover, a sentinel may still report the old master. */
const STALE_REPLY_WINDOW_MS = 10_000;

export class SentinelDiscovery {
  readonly #sentinels: readonly SentinelClient[];
  readonly #timer: Timer;
  /** By shard name: the master before the last `+switch-master` message, and the time of that message. */
  readonly #former = new Map<string, { readonly address: Address; readonly atMs: number }>();

  /** Starts polling. */
  constructor(
    { sentinels, sentinelUser, sentinelPassword, sentinelTls }: PoolSettings,
    private readonly shards: readonly ProxyShard[],
    private readonly log: Log,
  ) {
    const names = shards.map(({ name }) => name);
    const options = connectOptionsOf(sentinelUser, sentinelPassword, sentinelTls);
    this.#sentinels = sentinels.map(
      (sentinel) =>
        new SentinelClient({ ...sentinel, ...options }, names, log, this.#onMasterAddress.bind(this)),
    );
    const poll = (): void => this.#sentinels.forEach((client) => client.poll());
    poll();
    this.#timer = every(POLL_INTERVAL_MS, poll);
  }

  stop(): void {
    this.#timer.stop();
    for (const client of this.#sentinels) client.close();
  }

  /** @param to the address from `+switch-master`; undefined after a poll, where the majority decides */
  #onMasterAddress(name: string, to: Address | undefined): void {
    const shard = this.shards.find((each) => each.name === name);
    const address = to ?? this.#majority(name);
    if (shard === undefined || address === undefined) return;
    const before = shard.address;
    if (isSameAddress(before, address)) return;
    if (to !== undefined && before !== undefined)
      this.#former.set(name, { address: before, atMs: monotonicMs() });
    const former = this.#former.get(name);
    // Sentinels learn of a failover one by one, so the majority may still report the old master.
    if (
      to === undefined &&
      isSameAddress(former?.address, address) &&
      monotonicMs() - former!.atMs < STALE_REPLY_WINDOW_MS
    )
      return;
    this.log.write(
      before === undefined ? "notice" : "warning",
      `The master of shard ${name} is now at ${addressText(address)}`,
    );
    shard.switchMaster(address);
  }

  /** Returns the address that more than half of the sentinels that replied have reported. */
  #majority(name: string): Address | undefined {
    const addresses = this.#sentinels.flatMap((client) => client.masters.get(name) ?? []);
    return addresses.find(
      (reported) => addresses.filter((other) => isSameAddress(other, reported)).length * 2 > addresses.length,
    );
  }
}

class SentinelClient {
  /** The master addresses that this sentinel last reported, by name. */
  readonly masters = new Map<string, Address>();
  /** A RESP2 connection that has subscribed accepts no other commands, so there are two connections. */
  #clients: Readonly<Record<"commands" | "subscriber", RespClient<ReplyValue>>> | undefined;
  /** A repeated error is logged only once. */
  #lastError = "";

  constructor(
    private readonly target: Target,
    private readonly names: readonly string[],
    private readonly log: Log,
    private readonly onMasterAddress: (name: string, to: Address | undefined) => void,
  ) {}

  /** Connects if necessary, and asks for the address of every master. */
  poll(): void {
    if (this.#clients === undefined) return this.#connect();
    for (const name of this.names)
      this.#clients.commands.ask(["SENTINEL", "get-master-addr-by-name", name], (reply) =>
        this.#onAddressReply(name, reply),
      );
  }

  close(): void {
    this.#clients?.commands.close();
    this.#clients?.subscriber.close();
    this.#clients = undefined;
  }

  #connect(): void {
    const options: ClientOptions<ReplyValue> = {
      read: (reader) => reader.next(),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      isAuthOptional: true,
      closed: ({ kind, reason, cause }) => {
        this.close();
        if (cause !== undefined || kind === "auth") this.#reportIfNew(withoutArguments(reason));
      },
    };
    const subscriber = new RespClient(this.target, {
      ...options,
      connected: () => this.poll(),
      onReply: (message) => this.#onSwitchMaster(message),
    });
    subscriber.request("SUBSCRIBE", "+switch-master");
    this.#clients = { subscriber, commands: new RespClient(this.target, options) };
  }

  /** The message has the form `<name> <old ip> <old port> <new ip> <new port>`. */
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
    if (error !== this.#lastError)
      this.log.write("warning", `Cannot use sentinel ${addressText(this.target)}: ${error}`);
    this.#lastError = error;
  }
}
