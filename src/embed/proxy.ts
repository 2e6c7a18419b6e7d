// Implements `cluster.proxy()`: one pool of the proxy in the caller's process, with the users of the nodes.
import { parseUser } from "../acl/acl-file.ts";
import { RuleError } from "../acl/rule-error.ts";
import { UserRules } from "../acl/user-rules.ts";
import type { User } from "../acl/users.ts";
import { type Address, addressText } from "../client/address.ts";
import { every, nowMs, Sequence } from "../io/clock.ts";
import { FaultDomain } from "../io/fault-domain.ts";
import { findMemoryHost, LOOPBACK } from "../io/intercept/routes.ts";
import { printError } from "../io/process.ts";
import { reasonOf } from "../io/reason.ts";
import { Log } from "../io/serving/log.ts";
import { ACL_ENVIRONMENT } from "../proxy/config/acl-environment.ts";
import { clusterPoolSettings } from "../proxy/config/cluster-pool.ts";
import type { PoolSettings } from "../proxy/config/settings.ts";
import { Pool } from "../proxy/pool.ts";
import type { ProxyEndpoint } from "./api.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** How soon the proxy notices that the node whose users it has was stopped or restarted. */
const UPDATE_INTERVAL_MS = 100;
const MAX_PORT = 65_535;

export class EmbeddedProxy {
  /** Owns the pool's timers and sockets, so that they outlast no `stop`, and no node's pause affects them. */
  readonly #domain = new FaultDomain((cause) =>
    printError(`slotmesh: the proxy has crashed: ${reasonOf(cause)}\n`),
  );
  readonly #updates = new Sequence();
  readonly #listen: Address;
  readonly #seeds: readonly Address[];
  readonly #pool: Pool;
  /** The values from which the pool's settings were derived. */
  #inputs: readonly unknown[] = [];

  private constructor(private readonly nodes: () => readonly EmbeddedNode[]) {
    this.#seeds = nodes().map(({ host, port }) => ({ host, port }));
    const { host, port } = this.#seeds[0]!;
    const isIntercepted = findMemoryHost(host) !== undefined;
    // Intercepted nodes have the ports from the first one up.
    this.#listen = isIntercepted ? { host, port: port - 1 || MAX_PORT } : { host: LOOPBACK, port: 0 };
    this.#domain.keepsProcessAlive = !isIntercepted;
    const settings = this.#readChangedSettings();
    if (settings === undefined) throw new Error("proxy() needs a running node: restart one first");
    const log = new Log(undefined, nowMs);
    log.level = "nothing";
    this.#pool = this.#domain.within(() => new Pool(settings, log, () => Promise.resolve([])));
  }

  static async start(nodes: () => readonly EmbeddedNode[]): Promise<EmbeddedProxy> {
    const proxy = new EmbeddedProxy(nodes);
    try {
      await nodes()[0]!.waitFor(proxy.#domain.within(() => proxy.#pool.start()));
    } catch (error) {
      await proxy.stop();
      throw error;
    }
    proxy.#domain.within(() => every(UPDATE_INTERVAL_MS, () => void proxy.#update()));
    return proxy;
  }

  get endpoint(): ProxyEndpoint {
    const { port, settings } = this.#pool;
    const scheme = settings.listenerTls === undefined ? "redis" : "rediss";
    return { url: `${scheme}://${addressText({ ...this.#listen, port })}`, port };
  }

  /** Resolves when the proxy has the current users and masters. */
  async catchUp(): Promise<void> {
    await this.#update();
    if (!this.#domain.hasEnded) await this.#pool.set.redirects?.syncMasters();
  }

  /** A reset of the nodes cannot reach the state that the proxy keeps for its clients. */
  disconnectStatefulClients(): void {
    this.#pool.scripts.clear();
    for (const client of this.#pool.clients)
      if (client.subscriptions.count > 0 || client.isInTransaction || client.tracking !== undefined)
        client.close();
  }

  async stop(): Promise<void> {
    this.#domain.within(() => this.#pool.stop());
    this.#domain.abort();
  }

  #update(): Promise<void> {
    return this.#updates
      .run(async () => {
        const settings = this.#domain.hasEnded ? undefined : this.#readChangedSettings();
        if (settings === undefined) return;
        // The users come first, because a new login to the nodes takes time and can fail.
        for (const each of [{ ...this.#pool.settings, users: settings.users }, settings])
          if (!this.#domain.hasEnded) await this.#domain.within(() => this.#pool.reconfigure(each));
      })
      .catch((error: unknown) => printError(`slotmesh: the proxy keeps its settings: ${reasonOf(error)}\n`));
  }

  /** Reads the first running node. Returns undefined if there is none, or if nothing has changed. */
  #readChangedSettings(): PoolSettings | undefined {
    const node = this.nodes().find(({ isRunning, isChanging }) => isRunning && !isChanging);
    if (node === undefined) return undefined;
    const { config, layers } = node.running;
    const { users } = layers.access.acl;
    users.onRevised = () => void this.#update();
    const inputs = [config.text("masterauth"), ...users.all().map(({ rules }) => rules)];
    if (inputs.length === this.#inputs.length && inputs.every((each, i) => each === this.#inputs[i]))
      return undefined;
    this.#inputs = inputs;
    const source = { listen: this.#listen, nodes: this.#seeds, config, login: node.login };
    const definitions = new Map(users.all().map((user) => [user.name, rulesInProxy(user)]));
    return clusterPoolSettings(source, definitions, node.clientSettings.tls !== undefined);
  }
}

/** Disables a user whose rules name a command that the proxy does not know, such as a renamed one. */
function rulesInProxy({ name, rules }: User): UserRules {
  try {
    return parseUser(ACL_ENVIRONMENT, name, rules.describe());
  } catch (error) {
    if (error instanceof RuleError) return new UserRules(ACL_ENVIRONMENT);
    throw error;
  }
}
