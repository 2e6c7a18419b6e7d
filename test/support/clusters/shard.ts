// The smallest cluster of real processes in which a shard can fail over: the shard's master, its replicas, and
// further masters that only vote. A node is identified by its port, which it keeps when it restarts.
import { expect } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { Client, must } from "../client.ts";
import { info, untilAgreed, untilOk } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { type Flags, type Server, startSlotmesh } from "../servers.ts";

export type StartServer = typeof startSlotmesh;

export interface ShardLayout {
  readonly replicas: number;
  /** Masters beside the shard, with one slot each. An automatic failover needs two. */
  readonly voters: number;
  readonly flags: Flags;
  /** Starts the node at an index of `Shard.ports`. Default: `startSlotmesh`. */
  readonly starterOf?: (index: number) => StartServer;
}

/** A list in a slot of the shard. */
export const LIST = "list";

/** The node timeout while the cluster forms. A handshake is dropped after this time. */
const HANDSHAKE_MS = 30_000;
/** Number of characters from the end of each process's log to include in a failure message. */
const LOG_LENGTH = 6000;

export class Shard {
  /** Every process so far, oldest first. */
  readonly #servers: Server[] = [];

  private constructor(
    private readonly scope: Scope,
    private readonly flags: Flags,
    /** The first master, its replicas, and then the voters. */
    readonly ports: readonly number[],
    /** The ports without those of the voters. */
    readonly members: readonly number[],
  ) {}

  /** Returns when every replica has acknowledged a write. */
  static async start(scope: Scope, { replicas, voters, flags, starterOf }: ShardLayout): Promise<Shard> {
    const ports = await freePorts(1 + replicas + voters);
    const shard = new Shard(scope, flags, ports, ports.slice(0, 1 + replicas));
    const forming = { ...flags, "cluster-node-timeout": HANDSHAKE_MS };
    const starts = ports.map((port, i) => (starterOf?.(i) ?? startSlotmesh)(scope, forming, { port }));
    shard.#servers.push(...(await Promise.all(starts)));
    await shard.withLogs(() => shard.#form());
    return shard;
  }

  async #form(): Promise<void> {
    const { ports, members } = this;
    const [master, voters] = [{ port: ports[0]! }, ports.slice(members.length)];
    for (const [i, port] of ports.entries()) await must({ port }, "CLUSTER", "SET-CONFIG-EPOCH", `${i + 1}`);
    await must(master, "CLUSTER", "ADDSLOTSRANGE", `${voters.length}`, "16383");
    for (const [slot, port] of voters.entries()) await must({ port }, "CLUSTER", "ADDSLOTS", `${slot}`);
    for (const [i, port] of ports.entries())
      for (const other of ports.slice(0, i)) await must({ port }, "CLUSTER", "MEET", "127.0.0.1", `${other}`);
    await untilAgreed(ports);
    const id = String(await must(master, "CLUSTER", "MYID"));
    for (const port of members.slice(1)) await must({ port }, "CLUSTER", "REPLICATE", id);
    await this.untilHealthy();
    const timeoutMs = String(this.flags["cluster-node-timeout"] ?? 15_000);
    for (const port of ports) await must({ port }, "CONFIG", "SET", "cluster-node-timeout", timeoutMs);
  }

  /** Returns the latest process at a port. */
  serverAt(port: number): Server {
    return this.#servers.findLast((server) => server.port === port)!;
  }

  /** Starts a stopped node from its directory. */
  async restart(port: number, start: StartServer = startSlotmesh): Promise<void> {
    this.#servers.push(await start(this.scope, this.flags, { port, dir: this.serverAt(port).dir }));
  }

  /** Waits until all nodes agree and every replica has acknowledged a new write. Returns the master's port. */
  async untilHealthy(): Promise<number> {
    const replicaCount = this.members.length - 1;
    const writeToAll = async (): Promise<number | false> => {
      const port = await writeToAny(this.members);
      const client = await Client.open(port);
      try {
        await client.ok("SET", "probe", 1);
        return (await client.must("WAIT", replicaCount, 1000)) === replicaCount && port;
      } finally {
        client.close();
      }
    };
    const master = await eventually(writeToAll, "every replica acknowledges a write");
    await untilAgreed(this.ports);
    await untilOk(this.ports);
    return master;
  }

  /**
   * Waits until a node acknowledges a write, and returns its port.
   * @param ports must not include a frozen node, which would never reply
   */
  untilWritable(ports: readonly number[]): Promise<number> {
    return eventually(() => writeToAny(ports), `one of ${ports.join(", ")} acknowledges a write`);
  }

  /** Expects that a node has all `elements` in `LIST`, in order. Unacknowledged writes may have added others. */
  async expectElements(port: number, elements: readonly string[], database = 0): Promise<void> {
    const client = await this.serverAt(port).connect();
    await client.ok("READONLY");
    if (database !== 0) await client.ok("SELECT", database);
    const expected = new Set(elements);
    const list = (await client.must("LRANGE", LIST, 0, -1)) as readonly string[];
    const kept = list.filter((element) => expected.has(element));
    expect(kept.length, `acknowledged elements on ${port}`).toBe(elements.length);
    expect(kept).toEqual([...elements]);
    client.close();
  }

  /** Runs `work`. If it fails, adds the log of each process to the error. */
  async withLogs(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      const logs = this.#servers.map(
        ({ name, port, child }) => `-- ${name} on ${port}\n${child.output.slice(-LOG_LENGTH)}`,
      );
      throw new Error([String(error), ...logs].join("\n"), { cause: error });
    }
  }
}

/** Returns the port of the first node that acknowledges a write. Throws if all nodes refuse. */
function writeToAny(ports: readonly number[]): Promise<number> {
  const writes = ports.map((port) => must({ port }, "SET", "probe", "1").then(() => port));
  return Promise.any(writes).catch((error: AggregateError) => {
    throw new Error(error.errors.join("; "));
  });
}

export const isMasterAt = async (port: number): Promise<boolean> =>
  (await info(port, "replication"))["role"] === "master";
