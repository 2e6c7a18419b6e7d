// Starts the sources and targets of copies: a single server or a cluster of slotmesh, Redis or Valkey.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import { restoreWallClock } from "../../../src/io/clock.ts";
import { TlsContext } from "../../../src/io/tls/context.ts";
import type { Scope } from "../cleanup.ts";
import { Client, type ConnectOptions } from "../client.ts";
import { parseNodes, untilAgreed } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { hasPeer, startPeer } from "../peers.ts";
import type { Argument, Plain } from "../resp.ts";
import { type Flags, type Server, type StartOptions, startRedis7, startSlotmesh } from "../servers.ts";
import { KeyedClient } from "./keyed-client.ts";

/** "redis" is Redis 8.8 and "valkey" is Valkey 9.1, as in peers.ts. */
export const PRODUCTS = ["slotmesh", "redis-7.0", "redis", "valkey"] as const;
export type ProductName = (typeof PRODUCTS)[number];

export const hasProduct = (product: ProductName): boolean =>
  product === "slotmesh" || product === "redis-7.0" || hasPeer(product);

export interface DeploymentOptions extends Pick<
  StartOptions,
  "tls" | "password" | "config" | "runtime" | "env"
> {
  /** Default: slotmesh. */
  readonly product?: ProductName;
  /** The number of masters of a cluster. Default: a single server with 16 databases. */
  readonly masters?: number;
  /** Replicas per master of a cluster. Default: 0. */
  readonly replicas?: number;
  readonly flags?: Flags;
  /** The ports of the first servers, masters first. Default: free ports. */
  readonly ports?: readonly number[];
}

/** An ACL user. */
export interface Login {
  readonly username: string;
  readonly password: string;
}

export class TestDeployment {
  /** Routes requests by key, in database 0. */
  readonly client: KeyedClient;
  readonly #access: ConnectOptions;

  /**
   * @param masters the initial masters, ordered by their slots
   * @param replicas replica `i` replicates master `i % masters.length`
   */
  constructor(
    private readonly scope: Scope,
    readonly masters: readonly Server[],
    readonly replicas: readonly Server[],
    readonly options: DeploymentOptions,
  ) {
    this.#access = accessOf(options);
    this.client = this.clientOf(0);
  }

  get product(): ProductName {
    return this.options.product ?? "slotmesh";
  }

  get isCluster(): boolean {
    return this.options.masters !== undefined;
  }

  get servers(): readonly Server[] {
    return [...this.masters, ...this.replicas];
  }

  get port(): number {
    return this.masters[0]!.port;
  }

  get address(): string {
    return this.masters[0]!.address;
  }

  /** The address as a URL, without credentials. */
  get url(): string {
    return `${this.options.tls ? "rediss" : "redis"}://${this.address}`;
  }

  /** The address and the default user's credentials, for operations that run in this process. */
  get target(): Target {
    const { password, tls } = this.options;
    return { host: "127.0.0.1", port: this.port, password, tls: tls && new TlsContext(tls.files) };
  }

  clientOf(database: number): KeyedClient {
    const client = new KeyedClient(this.port, this.#access, database);
    this.scope.defer(() => client.close());
    return client;
  }

  /** Calls `use` with a new connection to each current master, also after a failover. */
  async withMasters<T>(use: (client: Client) => Promise<T>): Promise<T[]> {
    return Promise.all((await this.#masterPorts()).map((port) => this.#withClient(port, use)));
  }

  /** Sends a request to each current master. Throws if a reply is an error. */
  onMasters(...request: Argument[]): Promise<Plain[]> {
    return this.withMasters((client) => client.must(...request));
  }

  /** Sends a request to each running node. Throws if a reply is an error. */
  onServers(...request: Argument[]): Promise<Plain[]> {
    return Promise.all(
      this.#running.map(({ port }) => this.#withClient(port, (client) => client.must(...request))),
    );
  }

  /** Creates or resets a user on every node. `rules` are ACL rules, separated by spaces. */
  async addUser(username: string, rules: string): Promise<Login> {
    const password = `secret-of-${username}`;
    await this.onServers("ACL", "SETUSER", username, "reset", "on", `>${password}`, ...rules.split(" "));
    return { username, password };
  }

  /** Returns the number of keys in database 0. */
  async keyCount(): Promise<number> {
    return (await this.onMasters("DBSIZE")).reduce((sum: number, keys) => sum + Number(keys), 0);
  }

  /** Deletes all keys and functions. */
  async empty(): Promise<void> {
    await this.withMasters((client) => client.mustAll([["FLUSHALL"], ["FUNCTION", "FLUSH"]]));
  }

  get #running(): readonly Server[] {
    return this.servers.filter(({ child }) => child.isRunning);
  }

  async #masterPorts(): Promise<number[]> {
    if (!this.isCluster) return [this.port];
    const text = await this.#withClient(this.#running[0]!.port, (client) => client.text("CLUSTER", "NODES"));
    const stopped = new Set(this.servers.filter(({ child }) => !child.isRunning).map(({ port }) => port));
    return parseNodes(text)
      .filter(({ flags, port }) => flags.includes("master") && !stopped.has(port))
      .map(({ port }) => port)
      .toSorted((a, b) => this.#indexOf(a) - this.#indexOf(b));
  }

  #indexOf(port: number): number {
    return this.servers.findIndex((server) => server.port === port);
  }

  async #withClient<T>(port: number, use: (client: Client) => Promise<T>): Promise<T> {
    const client = await Client.open(port, this.#access);
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }
}

const accessOf = ({ password, tls }: DeploymentOptions): ConnectOptions => ({ password, tls: tls?.pem });

/** Starts the servers, and waits until a cluster is ok and its replicas are synchronized. */
export async function startDeployment(
  scope: Scope,
  options: DeploymentOptions = {},
): Promise<TestDeployment> {
  // An earlier test file may have advanced this process's clock, which a copy compares with the servers' clocks.
  restoreWallClock();
  const { masters: masterCount = 1, replicas: replicasPerMaster = 0 } = options;
  const servers = await Promise.all(
    Array.from({ length: masterCount * (1 + replicasPerMaster) }, (_, i) =>
      startNode(scope, options, options.ports?.[i]),
    ),
  );
  const masters = servers.slice(0, masterCount);
  const deployment = new TestDeployment(scope, masters, servers.slice(masterCount), options);
  if (deployment.isCluster) await formCluster(deployment);
  return deployment;
}

function startNode(scope: Scope, deployment: DeploymentOptions, port: number | undefined): Promise<Server> {
  const options = { ...deployment, ...(port === undefined ? {} : { port }) };
  const { product = "slotmesh", masters, password, tls } = options;
  const flags: Flags = {
    "cluster-enabled": masters === undefined ? "no" : "yes",
    // No stall of the machine may cause a failover.
    "cluster-node-timeout": 120_000,
    "repl-diskless-sync-delay": 0,
    "shutdown-timeout": 0,
    ...(password === undefined ? {} : { masterauth: password }),
    ...(tls === undefined ? {} : { "tls-cluster": "yes", "tls-replication": "yes" }),
    ...options.flags,
  };
  if (product === "slotmesh") return startSlotmesh(scope, flags, options);
  return product === "redis-7.0"
    ? startRedis7(scope, flags, options)
    : startPeer(scope, product, flags, options);
}

async function formCluster({ masters, servers, options }: TestDeployment): Promise<void> {
  const clients = await Promise.all(servers.map((server) => server.connect()));
  const firstSlotOf = (i: number): number => Math.round((i * SLOT_COUNT) / masters.length);
  for (const [i, client] of clients.entries()) {
    await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
    if (i < masters.length)
      await client.ok("CLUSTER", "ADDSLOTSRANGE", firstSlotOf(i), firstSlotOf(i + 1) - 1);
  }
  // Every pair meets directly, because gossip is slow with a long node timeout.
  for (const [i, client] of clients.entries())
    for (const { port } of servers.slice(0, i)) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);

  const untilText = (client: Client, request: readonly string[], text: string): Promise<true> =>
    eventually(async () => (await client.text(...request)).includes(text), text);
  await Promise.all(
    clients.slice(masters.length).map(async (client, i) => {
      const masterId = await clients[i % masters.length]!.text("CLUSTER", "MYID");
      await eventually(async () => (await client.ask("CLUSTER", "REPLICATE", masterId)) === "OK");
      await untilText(client, ["INFO", "replication"], "master_link_status:up");
    }),
  );
  const ports = servers.map(({ port }) => port);
  await untilAgreed(ports, 90_000, accessOf(options));
  await Promise.all(clients.map((client) => untilText(client, ["CLUSTER", "INFO"], "cluster_state:ok")));
  for (const client of clients) client.close();
}
