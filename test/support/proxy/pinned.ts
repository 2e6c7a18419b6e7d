// An embedded cluster with pinned databases, and a proxy in the same process.
import type { ClusterMember, ClusterOptions, EmbeddedCluster } from "../../../src/embed/api.ts";
import { startCluster } from "../../../src/embed/index.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../src/client/slots.ts";
import type { Scope } from "../cleanup.ts";
import { Client, type ConnectOptions } from "../client.ts";
import { type InProcessProxy, type ProxySettings, startInProcessProxy } from "./proxy.ts";

const SLOT = pinnedSlotOf(1)!;

/** Returns a key of database 0 in the slot of database 1. */
function keyInSlot(): Buffer {
  for (let n = 0; ; n++) {
    const key = Buffer.from(String(n));
    if (slotOf(key, 0, key.length) === SLOT) return key;
  }
}

export class PinnedDeployment {
  readonly #key = keyInSlot();

  private constructor(
    private readonly scope: Scope,
    readonly cluster: EmbeddedCluster,
    readonly proxy: InProcessProxy,
  ) {}

  static async start(
    scope: Scope,
    options: ClusterOptions = {},
    settings: ProxySettings = {},
  ): Promise<PinnedDeployment> {
    const config = { "cluster-pinned-databases": "yes", ...options.config };
    const cluster = await startCluster({ masters: 3, replicas: 0, ...options, config });
    scope.defer(() => cluster.stop());
    const seeds = cluster.ports.map((port) => `127.0.0.1:${port}`);
    return new PinnedDeployment(
      scope,
      cluster,
      await startInProcessProxy(scope, { cluster: seeds, ...settings }),
    );
  }

  /** The master of database 1. */
  get owner(): ClusterMember {
    return this.cluster.ownerOf(this.#key);
  }

  get replica(): ClusterMember {
    return this.cluster.replicaOf(this.#key)!;
  }

  /** Connects to database 1 through the proxy. */
  async connect(options?: ConnectOptions): Promise<Client> {
    const client = await this.proxy.connect(options);
    await client.ok("SELECT", 1);
    return client;
  }

  /** Connects to database 1 on its master. */
  async connectDirectly(options?: ConnectOptions): Promise<Client> {
    const client = await Client.open(this.owner.port, options);
    this.scope.defer(() => client.close());
    await client.ok("SELECT", 1);
    return client;
  }

  /** Moves database 1. Default: to any other master. */
  move(
    to = this.cluster.nodes.find((node) => node.role === "master" && node !== this.owner)!,
  ): Promise<void> {
    return this.cluster.reshard({ slots: [{ start: SLOT, end: SLOT }], to });
  }

  async blockedCount(): Promise<number> {
    return Number(/^blocked_clients:(\d+)/m.exec(await this.owner.command<string>("INFO", "clients"))![1]);
  }
}
