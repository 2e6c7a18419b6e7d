// An embedded cluster with pinned databases, and a proxy in the same process.
import type { ClusterMember, ClusterOptions, EmbeddedCluster } from "../../../src/embed/api.ts";
import { startCluster } from "../../../src/embed/index.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../src/client/slots.ts";
import type { Scope } from "../cleanup.ts";
import { Client, type ConnectOptions } from "../client.ts";
import { type InProcessProxy, type ProxySettings, startInProcessProxy } from "./proxy.ts";

/** Returns a key of database 0 in the slot. */
function keyInSlot(slot: number): Buffer {
  for (let n = 0; ; n++) {
    const key = Buffer.from(String(n));
    if (slotOf(key, 0, key.length) === slot) return key;
  }
}

export class PinnedDeployment {
  readonly #slot: number;
  readonly #key: Buffer;

  private constructor(
    private readonly scope: Scope,
    readonly cluster: EmbeddedCluster,
    readonly proxy: InProcessProxy,
    private readonly database: number,
  ) {
    this.#slot = pinnedSlotOf(database)!;
    this.#key = keyInSlot(this.#slot);
  }

  static async start(
    scope: Scope,
    options: ClusterOptions = {},
    settings: ProxySettings = {},
    database = 1,
  ): Promise<PinnedDeployment> {
    const config = { "cluster-pinned-databases": "yes", ...options.config };
    const cluster = await startCluster({ masters: 3, replicas: 0, ...options, config });
    scope.defer(() => cluster.stop());
    const seeds = cluster.ports.map((port) => `127.0.0.1:${port}`);
    return new PinnedDeployment(
      scope,
      cluster,
      await startInProcessProxy(scope, { cluster: seeds, ...settings }),
      database,
    );
  }

  /** The master of the database. */
  get owner(): ClusterMember {
    return this.cluster.ownerOf(this.#key);
  }

  get replica(): ClusterMember {
    return this.cluster.replicaOf(this.#key)!;
  }

  /** Connects to the database through the proxy. */
  async connect(options?: ConnectOptions): Promise<Client> {
    const client = await this.proxy.connect(options);
    await client.ok("SELECT", this.database);
    return client;
  }

  /** Connects to the database on its master. */
  async connectDirectly(options?: ConnectOptions): Promise<Client> {
    const client = await Client.open(this.owner.port, options);
    this.scope.defer(() => client.close());
    await client.ok("SELECT", this.database);
    return client;
  }

  /** Moves the database. Default: to any other master. */
  move(
    to = this.cluster.nodes.find((node) => node.role === "master" && node !== this.owner)!,
  ): Promise<void> {
    return this.cluster.reshard({ slots: [{ start: this.#slot, end: this.#slot }], to });
  }

  async blockedCount(): Promise<number> {
    return Number(/^blocked_clients:(\d+)/m.exec(await this.owner.command<string>("INFO", "clients"))![1]);
  }
}
