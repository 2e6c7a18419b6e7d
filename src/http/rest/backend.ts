// The servers behind the HTTP API: one pool of the proxy, whose connections authenticate as each token's user.
import { withLink } from "../../client/command-link.ts";
import { processMs, waitAtMost } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { commandsWith, knownCommands, type ProxyCommands } from "../../proxy/commands.ts";
import { Pool, waitUntilLocated } from "../../proxy/pool.ts";
import { type ConnectionProfile, DEFAULT_PROFILE, type Link } from "../../proxy/shards/link.ts";
import { errorText, isError, sendRequest } from "../../proxy/shards/reply-collector.ts";
import { byteText } from "../../resp/byte-text.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { forCluster, forOneServer } from "./commands.ts";
import { detectCluster, openLink, passwordOf, poolSettings } from "./discovery.ts";
import type { Credentials, Limits, RestBackend } from "./options.ts";

/** A master that is silent for this long does not delay the requests for other masters any further. */
const PROBE_TIMEOUT_MS = 1000;
/** Clients can cause a discovery, so discoveries run at a limited rate. */
const DISCOVERY_INTERVAL_MS = 10_000;

export type LoginProfile = ConnectionProfile & Required<Pick<ConnectionProfile, "login">>;

/** Returns a function that repeats `work` at most once per interval, and otherwise returns the last result. */
function throttled<T>(work: () => Promise<T>): () => Promise<T> {
  let last: { readonly atMs: number; readonly result: Promise<T> } | undefined;
  return () => {
    if (last === undefined || processMs() - last.atMs > DISCOVERY_INTERVAL_MS)
      last = { atMs: processMs(), result: work() };
    return last.result;
  };
}

export class Backend {
  pool!: Pool;
  /** Includes the pool of a solo node that has since joined a cluster, because streams may still use it. */
  readonly #pools: Pool[] = [];
  #loginCount = 0;
  #hasStopped = false;

  private constructor(
    private readonly options: RestBackend,
    private readonly limits: Limits,
    private readonly log: Log,
  ) {}

  /** Rejects with a StartError. */
  static async open(options: RestBackend, limits: Limits, log: Log): Promise<Backend> {
    const backend = new Backend(options, limits, log);
    await backend.#openPool(
      options.sentinel === undefined && (options.isCluster ?? (await detectCluster(options))),
    );
    return backend;
  }

  async #openPool(hasSlots: boolean): Promise<void> {
    const { sentinel } = this.options;
    const pool = new Pool(poolSettings(this.options, hasSlots, this.limits), this.log, () =>
      Promise.resolve([]),
    );
    pool.commands = adapt(knownCommands, pool);
    await waitUntilLocated(pool.set);
    if (!pool.set.isLocated || this.#hasStopped) {
      pool.stop();
      throw new StartError(
        sentinel === undefined
          ? "no node of the cluster has replied to CLUSTER SLOTS with a slot map"
          : `no sentinel has reported a master named '${sentinel.masterName}': check the name, the addresses and the sentinels' password`,
      );
    }
    this.#pools.push((this.pool = pool));
  }

  stop(): void {
    this.#hasStopped = true;
    for (const pool of this.#pools) pool.stop();
  }

  /** Returns a profile with connections of its own. */
  createProfile(credentials: Credentials): LoginProfile {
    const login = {
      id: ++this.#loginCount,
      username: credentials.username,
      password: passwordOf(credentials),
    };
    return { protocol: 2, database: this.pool.settings.database, login };
  }

  release(profile: LoginProfile): void {
    for (const { set } of this.#pools) set.release(profile);
  }

  /** Logs in on a new connection to the first master that answers. Rejects with an Error that has the reason. */
  async verify({ login: { username, password }, database }: LoginProfile): Promise<void> {
    const attempts = this.pool.set.shards.map(({ address, connectOptions }) =>
      withLink(openLink({ ...address!, ...connectOptions, username, password }), async (link) => {
        await link.ask("HELLO", 2); // needs a login, but no permission
        if (database !== 0) await link.ask("SELECT", database);
      }),
    );
    await Promise.any(attempts).catch(({ errors }: AggregateError) => Promise.reject(errors[0] as Error));
  }

  /** Sends requests to a master. Resolves to the reply to the first, or to an empty string if it takes long. */
  async probe(profile: ConnectionProfile, ...requests: readonly (readonly Part[])[]): Promise<string> {
    const link = this.#responsiveLink(profile);
    const [first] = requests.map((request) => sendRequest(link, encodeRequest(request)));
    let reply = "";
    const replied = first!.then((bytes) => (reply = byteText(bytes)));
    await (isCluster(this.pool) ? waitAtMost(PROBE_TIMEOUT_MS, replied) : replied);
    return reply;
  }

  #responsiveLink(profile: ConnectionProfile): Link {
    if (this.#hasStopped) throw new Error("the server has stopped");
    const { shards } = this.pool.set;
    const responsive = shards.filter((shard) => !shard.isUnresponsive(PROBE_TIMEOUT_MS / 2));
    const shard = responsive.find(({ counts }) => counts.connections > 0) ?? responsive[0] ?? shards[0]!;
    return shard.link(profile, 0);
  }

  /** Adds the commands that only the servers know. Resolves to the reason if that fails. */
  readonly learnCommands = throttled(async (): Promise<string | undefined> => {
    const { pool } = this;
    const reply = await sendRequest(this.#responsiveLink(DEFAULT_PROFILE), encodeRequest(["COMMAND"]));
    if (isError(reply)) return errorText(reply);
    pool.commands = adapt(commandsWith(reply), pool);
    return undefined;
  });

  /** Resolves to false if INFO is not permitted. */
  readonly isSlotmesh = throttled(async () =>
    (await this.probe(DEFAULT_PROFILE, ["INFO", "server"])).includes("\nslotmesh_version:"),
  );

  /** Called when a single server has sent a redirect. Resolves to the reason if its cluster cannot be served. */
  readonly switchToCluster = throttled(async (): Promise<string | undefined> => {
    try {
      if (!isCluster(this.pool) && this.options.sentinel === undefined && (await detectCluster(this.options)))
        await this.#openPool(true);
      return undefined;
    } catch (error) {
      return reasonOf(error);
    }
  });
}

export const isCluster = ({ set }: Pool): boolean => set.redirects !== undefined;

const adapt = (commands: ProxyCommands, pool: Pool): ProxyCommands =>
  isCluster(pool) ? forCluster(commands) : forOneServer(commands);
