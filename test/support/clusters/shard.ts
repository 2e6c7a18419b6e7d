// The smallest cluster of real processes in which a shard can fail over: the shard's master, its replicas, and
// further masters that only vote. A node is identified by its port, which it keeps when it restarts.
import { expect } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { Client, must } from "../client.ts";
import { info, untilAgreed, untilElectable, untilOk } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { type Flags, type Server, startSlotmesh } from "../servers.ts";
import { BreakableNetwork } from "./breakable-network.ts";

export type StartServer = typeof startSlotmesh;

export interface ShardLayout {
  readonly replicas: number;
  /** Masters beside the shard, with one slot each. An automatic failover needs two. */
  readonly voters: number;
  readonly flags: Flags;
  /** Starts the node at an index of `Shard.ports`. Default: `startSlotmesh`. */
  readonly starterOf?: (index: number) => StartServer;
  /** Provides `Shard.network`. Requires `canBreakNetwork`. */
  readonly isBreakable?: boolean;
}

/** A list in a slot of the shard. */
export const LIST = "list";

/** The node timeout while the cluster forms. A handshake is dropped after this time. */
const HANDSHAKE_MS = 30_000;
/** Number of characters from the end of each process's log to include in a failure message. */
const LOG_LENGTH = 6000;
/** Longer than the default of `cluster-manual-failover-timeout`. */
const FAILOVER_ATTEMPT_MS = 12_000;

export class Shard {
  /** Every process so far, oldest first. */
  readonly #servers: Server[] = [];
  /** The elements that `append` has added. */
  readonly #appended: string[] = [];

  private constructor(
    private readonly scope: Scope,
    private readonly flags: Flags,
    /** The first master, its replicas, and then the voters. */
    readonly ports: readonly number[],
    /** The ports without those of the voters. */
    readonly members: readonly number[],
    readonly network: BreakableNetwork | undefined,
  ) {}

  /** Returns when every replica is in sync. */
  static async start(scope: Scope, layout: ShardLayout): Promise<Shard> {
    const { replicas, voters, flags, starterOf, isBreakable: groupByPort = false } = layout;
    const ports = await freePorts(1 + replicas + voters);
    const network = groupByPort ? await BreakableNetwork.begin(scope, ports) : undefined;
    const shard = new Shard(scope, flags, ports, ports.slice(0, 1 + replicas), network);
    const forming = { ...flags, "cluster-node-timeout": HANDSHAKE_MS };
    const starts = ports.map((port, i) =>
      (starterOf?.(i) ?? startSlotmesh)(scope, forming, { port, groupByPort }),
    );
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
    const id = await idAt(master.port);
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
    const options = { port, dir: this.serverAt(port).dir, groupByPort: this.network !== undefined };
    this.#servers.push(await start(this.scope, this.flags, options));
  }

  /** Kills the nodes so that none of them notices the end of another. */
  async crash(...ports: readonly number[]): Promise<void> {
    const servers = ports.map((port) => this.serverAt(port));
    for (const { child } of servers) child.kill("SIGSTOP");
    await Promise.all(servers.map((server) => server.stop("SIGKILL")));
  }

  /** Promotes a replica with CLUSTER FAILOVER. */
  async failOverTo(port: number): Promise<void> {
    // On a busy machine, an attempt can time out.
    const attempt = async (): Promise<boolean> => {
      if (!(await isMasterAt(port))) await must({ port }, "CLUSTER", "FAILOVER");
      return eventually(() => isMasterAt(port), FAILOVER_ATTEMPT_MS);
    };
    await eventually(attempt, `${port} is promoted`);
  }

  /** Adds elements to `LIST`, one write at a time. Throws unless every write is acknowledged. */
  async append(port: number, count = 100): Promise<void> {
    const client = await this.serverAt(port).connect();
    for (let i = 0; i < count; i++) {
      const element = `appended:${this.#appended.length}`;
      await client.must("RPUSH", LIST, element);
      this.#appended.push(element);
    }
    client.close();
  }

  /** Waits until the shard is healthy, and expects all elements of `append` on every node. Returns the master's port. */
  async expectAppended(): Promise<number> {
    const master = await this.untilHealthy();
    for (const port of this.members) await this.expectElements(port, this.#appended);
    return master;
  }

  /** Waits until all nodes agree and every replica is in sync. Returns the master's port. */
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
    await untilElectable(this.members.filter((port) => port !== master));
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

export const idAt = async (port: number): Promise<string> => String(await must({ port }, "CLUSTER", "MYID"));

/** Waits until a node's INFO replication has these fields. */
export async function untilReported(port: number, fields: Readonly<Record<string, unknown>>): Promise<void> {
  const check = async (): Promise<true> => {
    expect(await info(port, "replication")).toMatchObject(fields);
    return true;
  };
  await eventually(check, `${port} reports ${JSON.stringify(fields)}`);
}

export const isMasterAt = async (port: number): Promise<boolean> =>
  (await info(port, "replication"))["role"] === "master";
