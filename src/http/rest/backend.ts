// The servers behind the HTTP API: one pool of the proxy, whose connections authenticate as each token's user.
import { READ_ONLY_SCRIPT_ERROR } from "../../acl/read-only-client.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { byteText } from "../../base/byte-text.ts";
import { withLink } from "../../client/command-link.ts";
import { isErrorReply, NodeReplyError } from "../../client/errors.ts";
import { processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { commandsWith, knownCommands, type ProxyCommands } from "../../proxy/commands.ts";
import { Pool, waitUntilLocated } from "../../proxy/pool.ts";
import type { ShardLink } from "../../proxy/upstream/link.ts";
import { type ConnectionProfile, DEFAULT_PROFILE, type ShardLogin } from "../../proxy/upstream/profile.ts";
import { errorText, isError, replyWithin, sendRequest } from "../../proxy/upstream/reply-collector.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { infoFields, releaseIn } from "../../resp/info-fields.ts";
import { forCluster, forOneServer } from "./commands.ts";
import { detectCluster, openLink, passwordOf, poolSettings } from "./discovery.ts";
import type { Credentials, Limits, RestBackend } from "./options.ts";

/** A master that is silent for this long does not delay the requests for other masters any further. */
const PROBE_TIMEOUT_MS = 1000;
/** Clients can cause a discovery, so discoveries run at a limited rate. */
const DISCOVERY_INTERVAL_MS = 10_000;

export type LoginProfile = ConnectionProfile & { readonly login: ShardLogin & Credentials };

/**
 * Returns a function that runs `work` again only if its last success is older than the interval.
 * @param work resolves to the reason for a failure
 */
function throttled(work: () => Promise<string | undefined>): () => Promise<string | undefined> {
  let running: Promise<string | undefined> | undefined;
  let succeededAtMs = -Infinity;
  return async () => {
    if (processMs() - succeededAtMs < DISCOVERY_INTERVAL_MS) return undefined;
    const failure = await (running ??= work().catch(reasonOf));
    running = undefined;
    if (failure === undefined) succeededAtMs = processMs();
    return failure;
  };
}

export class Backend {
  pool!: Pool;
  /** Includes the pool of a solo node that has since joined a cluster, because streams may still use it. */
  readonly #pools: Pool[] = [];
  #isSlotmesh: Promise<boolean> | undefined;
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
    await waitUntilLocated(pool.set); // a stall or an advanced clock may have cut the first wait short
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
  createProfile(credentials: Credentials, isReadOnly = false): LoginProfile {
    const login = {
      id: ++this.#loginCount,
      username: credentials.username,
      password: passwordOf(credentials),
    };
    return { protocol: 2, database: this.pool.settings.database, login, isReadOnly };
  }

  release(profile: LoginProfile): void {
    profile.login.isReleased = true;
    for (const { set } of this.#pools) set.release(profile);
  }

  /** Logs in on a new connection to the first master that answers. Rejects with an Error that has the reason. */
  async verify({ login: { username, password }, database }: LoginProfile): Promise<void> {
    const attempts = this.pool.set.shards.map(({ address, connectOptions }) =>
      withLink(openLink({ ...address!, ...connectOptions, username, password }), async (link) => {
        // HELLO needs a login, but no permission.
        await link
          .ask("HELLO", 2)
          .catch((error: unknown) => isErrorReply(error, "ERR unknown command") || Promise.reject(error));
        if (database !== 0) await link.ask("SELECT", database);
      }),
    );
    await Promise.any(attempts).catch(({ errors }: AggregateError) => {
      throw errors.find((error) => error instanceof NodeReplyError) ?? errors[0];
    });
  }

  /** Repeats a login. Resolves to true only if a master has refused it. */
  async rejects(profile: LoginProfile): Promise<boolean> {
    const { username = DEFAULT_USER, password } = profile.login;
    // A client certificate may have chosen the connection's user, and AUTH would replace that user.
    if (password === undefined && this.options.tls !== undefined)
      return await this.verify(profile).then(
        () => false,
        (error: unknown) => isErrorReply(error, "NOAUTH"),
      );
    const reply = await this.probe(this.anyLink(profile), ["AUTH", username, password ?? ""]);
    return reply.includes("WRONGPASS");
  }

  /** Resolves to a master's reply as a byte string. In a cluster, it is empty if the master takes long. */
  async probe(link: ShardLink, request: readonly Part[]): Promise<string> {
    const bytes = encodeRequest(request);
    const reply = await (isCluster(this.pool)
      ? replyWithin(PROBE_TIMEOUT_MS, link, bytes)
      : sendRequest(link, bytes));
    return reply === undefined ? "" : byteText(reply);
  }

  /** Returns a link to a master, if possible to one that answers. */
  anyLink(profile: ConnectionProfile): ShardLink {
    if (this.#hasStopped) throw new Error("the server has stopped");
    const { shards } = this.pool.set;
    const responsive = shards.filter((shard) => !shard.isUnresponsive(PROBE_TIMEOUT_MS / 2));
    const shard = responsive.find(({ counts }) => counts.connections > 0) ?? responsive[0] ?? shards[0]!;
    return shard.link(profile, 0);
  }

  /** Adds the commands that only the servers know. Resolves to the reason if that fails. */
  readonly learnCommands = throttled(async (): Promise<string | undefined> => {
    const { pool } = this;
    const reply = await sendRequest(this.anyLink(DEFAULT_PROFILE), encodeRequest(["COMMAND"]));
    if (isError(reply)) return errorText(reply);
    pool.commands = adapt(commandsWith(reply), pool);
    return undefined;
  });

  /** Resolves to true if INFO has identified every master as slotmesh, at the first call. */
  isSlotmesh(): Promise<boolean> {
    return (this.#isSlotmesh ??= Promise.all(
      this.pool.set.shards.map((shard) => this.probe(shard.link(DEFAULT_PROFILE, 0), ["INFO", "server"])),
    ).then((infos) => infos.every((info) => releaseIn(infoFields(info)).product === "slotmesh")));
  }

  /**
   * Tries a harmless administrative command in a script on each master. Resolves to the reason unless all refuse it
   * because the connection belongs to a read-only token.
   */
  readonly checkScriptRestriction = throttled(async (): Promise<string | undefined> => {
    const request = ["EVAL_RO", "return redis.pcall('slowlog', 'len')", 0];
    const profile = { ...DEFAULT_PROFILE, isReadOnly: true };
    const replies = await Promise.all(
      this.pool.set.shards.map((shard) => this.probe(shard.link(profile, 0), request)),
    );
    const other = replies.find((reply) => !reply.includes(READ_ONLY_SCRIPT_ERROR));
    if (other === undefined) return undefined;
    if (other.startsWith(":"))
      return "the server does not restrict them. Use a token whose user has only the needed commands";
    return `the check with EVAL_RO has failed: ${other.slice(1).trim() || "a master does not answer"}`;
  });

  /** Called when a single server has sent a redirect. Resolves to the reason if its cluster cannot be served. */
  switchToCluster = this.#createSwitch();

  #createSwitch(): () => Promise<string | undefined> {
    return throttled(async () => {
      if (isCluster(this.pool)) return undefined;
      if (this.options.sentinel !== undefined || !(await detectCluster(this.options)))
        return "it has no slot map";
      await this.#openPool(true);
      return undefined;
    });
  }

  /** Undoes `switchToCluster`. Returns the pools that the caller must stop. */
  leaveCluster(): readonly Pool[] {
    this.switchToCluster = this.#createSwitch();
    this.pool = this.#pools[0]!;
    return this.#pools.splice(1);
  }
}

export const isCluster = ({ set }: Pool): boolean => set.redirects !== undefined;

const adapt = (commands: ProxyCommands, pool: Pool): ProxyCommands =>
  isCluster(pool) ? forCluster(commands) : forOneServer(commands);
