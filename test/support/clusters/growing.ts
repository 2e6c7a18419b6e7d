// The cluster that growing-scenario.ts operates on: six nodes, plus a master and a replica that join and
// leave through redis-cli. Each step returns the topology with node names instead of IDs and ports, so that
// two clusters can be compared.
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { type Answer, managed, type Named, statements } from "./cluster-cli.ts";
import { changes, fill, readContents, type ClusterContents } from "./cluster-data.ts";
import {
  createWithCli,
  type NodeLine,
  nodesOf,
  PROMPT_REPLICATION,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePort, freePorts } from "../ports.ts";
import { type Server, startRedis7, startSubject } from "../servers.ts";
import { tempDir } from "../temp.ts";

export type Kind = "subject" | "redis";

export interface Step {
  /** The topology, one line per node, such as `8007 master 7 0-1332` or `8008 slave of 8007 7`. */
  readonly table: readonly string[];
  /** The output of redis-cli, normalized by `statements` in cluster-cli.ts. */
  readonly cliOutput: readonly string[];
  /** Descriptions of the keys that have changed since `write`. */
  readonly changes: readonly string[];
}

/** The state of a node after its removal from the cluster. */
export interface RemovedNode {
  /** The flags, configEpoch and slots from each line of the removed node's CLUSTER NODES reply. */
  readonly nodes: readonly string[];
  readonly keys: number;
}

/** Nodes are named 8001, 8002 and so on, regardless of their actual ports. */
const FIRST_NAME = 8001;
const SIX = 6;
const KEYS_PER_FORM = 60;

const CONFIG = ["cluster-enabled yes", "cluster-node-timeout 5000", ...PROMPT_REPLICATION];

export class GrowingCluster {
  readonly #servers = new Map<string, Server>();
  readonly #ids = new Map<string, string>();
  #data: ClusterContents | undefined;
  /** Names of the current cluster members. */
  #members: string[] = [];

  /** @param kinds the server implementation of each of the eight nodes */
  constructor(
    private readonly scope: Scope,
    private readonly kinds: readonly Kind[],
  ) {}

  address(name: string): string {
    return this.server(name).address;
  }

  server(name: string): Server {
    const server = this.#servers.get(name);
    if (server === undefined) throw new Error(`unknown node ${name}`);
    return server;
  }

  id(name: string): string {
    const id = this.#ids.get(name);
    if (id === undefined) throw new Error(`node ${name} has not been seen in the cluster`);
    return id;
  }

  get ports(): number[] {
    return this.#members.map((name) => this.server(name).port);
  }

  /**
   * Starts six nodes and creates a cluster with redis-cli. Waits until the state is ok and the replicas are
   * connected.
   */
  async create(): Promise<Step> {
    const names = Array.from({ length: SIX }, (_, i) => String(FIRST_NAME + i));
    const ports = await freePorts(SIX);
    await Promise.all(names.map((name, i) => this.#start(name, tempDir(this.scope), ports[i] ?? 0, CONFIG)));
    this.#members = names;
    const output = await createWithCli(
      names.map((name) => this.server(name)),
      1,
    );
    const nodes = await untilAgreed(this.ports);
    await untilOk(this.ports);
    this.#nameReplicas(nodes);
    await this.#untilReplicasLinked(nodes);
    return this.#step(output, nodes);
  }

  async write(): Promise<void> {
    await fill(this.server("8006").port, KEYS_PER_FORM);
    this.#data = await readContents(await this.#masters());
  }

  get keyCount(): number {
    return this.#data?.digests.size ?? 0;
  }

  /**
   * Starts a new node from a copy of 8001's directory, without nodes.conf and dump.rdb, on a different port.
   */
  async startClone(name: string): Promise<void> {
    const dir = tempDir(this.scope);
    cpSync(this.server("8001").dir, dir, { recursive: true });
    for (const own of ["nodes.conf", "dump.rdb"]) rmSync(join(dir, own), { force: true });
    const config = readFileSync(join(dir, "server.conf"), "utf8").trimEnd().split("\n");
    await this.#start(name, dir, await freePort(), config);
  }

  /** Runs `redis-cli --cluster` and waits until the nodes in `members` form a healthy cluster. */
  async run(
    args: readonly (string | number)[],
    members: readonly string[],
    answers: readonly Answer[] = [],
  ): Promise<Step> {
    const output = await managed(this.scope, args, { answers });
    this.#members = [...members];
    const nodes = await untilAgreed(this.ports);
    await untilOk(this.ports); // a node that has just joined does not accept requests yet
    await this.#untilReplicasLinked(nodes);
    return this.#step(output, nodes);
  }

  /** Returns the state of a node that was removed from the cluster. */
  async inspectRemoved(name: string): Promise<RemovedNode> {
    const { port } = this.server(name);
    const nodes = (await nodesOf(port)).map(({ flags, configEpoch, slots }) =>
      [flags.join(), configEpoch, ...slots].join(" "),
    );
    return { nodes, keys: (await readContents([port])).digests.size };
  }

  /** Gives the replicas time to catch up, then describes how their keys differ from the written data. */
  async replicaChanges(): Promise<string[]> {
    const replicas = (await nodesOf(this.ports[0] ?? 0)).filter(({ flags }) => flags.includes("slave"));
    let found: string[] = [];
    const areEqual = async (): Promise<boolean> => {
      found = await this.#changes(replicas.map(({ port }) => port));
      return found.length === 0;
    };
    await eventually(areEqual, "the replicas have the written data").catch(() => {});
    return found;
  }

  async #start(name: string, dir: string, port: number, config: readonly string[]): Promise<void> {
    const kind = this.kinds[Number(name) - FIRST_NAME];
    const start = kind === "redis" ? startRedis7 : startSubject;
    this.#servers.set(name, await start(this.scope, {}, { port, dir, config }));
  }

  /**
   * Renames the replicas so that 8004, 8005 and 8006 replicate 8001, 8002 and 8003. redis-cli assigns
   * replicas randomly.
   */
  #nameReplicas(nodes: readonly NodeLine[]): void {
    const servers = new Map(Array.from(this.#servers.values(), (server) => [server.port, server]));
    for (let i = 0; i < SIX / 2; i++) {
      const master = nodes.find(({ port }) => port === this.server(String(FIRST_NAME + i)).port);
      const replica = servers.get(nodes.find((node) => node.master === master?.id)?.port ?? 0);
      if (replica === undefined) throw new Error(`master ${FIRST_NAME + i} has no replica`);
      this.#servers.set(String(FIRST_NAME + SIX / 2 + i), replica);
    }
  }

  async #masters(): Promise<number[]> {
    const nodes = await nodesOf(this.ports[0] ?? 0);
    return nodes.filter(({ flags }) => flags.includes("master")).map(({ port }) => port);
  }

  async #untilReplicasLinked(nodes: readonly NodeLine[]): Promise<void> {
    await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
  }

  async #changes(ports: readonly number[]): Promise<string[]> {
    return this.#data === undefined ? [] : changes(this.#data, await readContents(ports));
  }

  async #step(output: string, nodes: readonly NodeLine[]): Promise<Step> {
    const names = new Map([...this.#servers].map(([name, { port }]) => [port, name]));
    for (const { port, id } of nodes) this.#ids.set(names.get(port) ?? "", id);
    const nameOf = new Map(Array.from(this.#ids, ([name, id]) => [id, name]));
    const table = nodes.map(({ port, flags, master, configEpoch, slots }) => {
      const role = master === "-" ? flags.join() : `${flags.join()} of ${nameOf.get(master)}`;
      return [names.get(port), role, configEpoch, ...slots].join(" ");
    });
    const named = Array.from(this.#servers, ([name, { port }]): Named => {
      const id = this.#ids.get(name);
      return id === undefined ? { name, port } : { name, port, id };
    });
    return {
      table: table.toSorted(),
      cliOutput: statements(output, named),
      changes: await this.#changes(await this.#masters()),
    };
  }
}
