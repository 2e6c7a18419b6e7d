// A test cluster with a fixed topology. Node IDs, slots and epochs are written to each nodes.conf before
// startup, so the cluster forms immediately and is the same for Redis and slotmesh. The redis-cli output and
// CLUSTER NODES replies of two such clusters can be compared after replacing addresses and IDs with node
// names.
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BUS_OFFSET } from "../../../src/cluster/options.ts";
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { nodesOf, untilOk, untilReplicating, type NodeLine } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { run } from "../process.ts";
import { repetitions } from "../repetitions.ts";
import { startRedis7, startSubject, type Server } from "../servers.ts";
import { tempDir } from "../temp.ts";

export type Kind = "redis" | "ours";

/** Describes one node, named by a letter. A master has `slots`, and a replica has `replicaOf`. */
export interface Role {
  readonly name: string;
  readonly kind: Kind;
  readonly slots?: string;
  readonly replicaOf?: string;
}

const ID_LENGTH = 40;
/**
 * Node timeout during startup. With a short timeout, a busy machine could cause a failover before the cluster
 * is ready.
 */
const STARTUP_NODE_TIMEOUT_MS = 15_000;

export class FixtureNode {
  server!: Server;
  client!: Client;

  constructor(
    readonly role: Role,
    readonly id: string,
    readonly port: number,
    readonly dir: string,
    private readonly scope: Scope,
    private readonly timeoutMs: number,
  ) {}

  get name(): string {
    return this.role.name;
  }

  get isRunning(): boolean {
    return this.server.child.isRunning;
  }

  async start(timeoutMs = this.timeoutMs): Promise<void> {
    const config = ["cluster-enabled yes", `cluster-node-timeout ${timeoutMs}`];
    const flags = { "repl-diskless-sync-delay": 0, "repl-ping-replica-period": 1 };
    const start = this.role.kind === "redis" ? startRedis7 : startSubject;
    this.server = await start(this.scope, flags, { port: this.port, dir: this.dir, config });
    this.client = await this.server.connect();
  }

  async kill(): Promise<void> {
    await this.server.stop("SIGKILL");
  }
}

export interface CliResult {
  readonly code: number;
  readonly output: string;
}

export class FixtureCluster {
  private constructor(readonly nodes: readonly FixtureNode[]) {}

  /**
   * Starts the cluster and waits until it is ready. The masters get configEpochs 1, 2, 3 and so on, in the
   * order of `roles`.
   */
  static async start(scope: Scope, roles: readonly Role[], timeoutMs: number): Promise<FixtureCluster> {
    const ports = await freePorts(roles.length);
    // Make the IDs unique to this cluster. Otherwise a node of another cluster that still contacts a reused
    // port could accept the new node as its peer.
    const own = randomBytes(20).toString("hex");
    const nodes = roles.map((role, i) => {
      const id = `${orderOf(role, roles)}${own}`.slice(0, ID_LENGTH);
      return new FixtureNode(role, id, ports[i]!, join(tempDir(scope), role.name), scope, timeoutMs);
    });
    for (const node of nodes) {
      mkdirSync(node.dir);
      writeFileSync(join(node.dir, "nodes.conf"), nodesConf(nodes, node));
    }
    await Promise.all(nodes.map((node) => node.start(STARTUP_NODE_TIMEOUT_MS)));
    const cluster = new FixtureCluster(nodes);
    await untilOk(ports);
    await untilReplicating(nodes.filter(({ role }) => role.replicaOf !== undefined).map(({ port }) => port));
    for (const { client } of nodes) await client.ok("CONFIG", "SET", "cluster-node-timeout", timeoutMs);
    return cluster;
  }

  node(name: string): FixtureNode {
    const node = this.nodes.find((each) => each.name === name);
    if (node === undefined) throw new Error(`unknown node ${name}`);
    return node;
  }

  get running(): readonly FixtureNode[] {
    return this.nodes.filter((node) => node.isRunning);
  }

  /** Replaces the addresses and IDs in `text` with node names. */
  named(text: string): string {
    let named = text;
    for (const { name, id, port } of this.nodes) {
      named = named
        .replaceAll(id, name)
        .replaceAll(`127.0.0.1:${port}`, name)
        .replaceAll(`${id.slice(0, 8)}...`, name);
    }
    return named;
  }

  /** Runs `redis-cli --cluster <command>` against node `at`, and answers `yes` to every prompt. */
  async cli(command: string, at: string, ...options: readonly string[]): Promise<CliResult> {
    const address = `127.0.0.1:${this.node(at).port}`;
    const words = ["redis-cli", "--cluster", command, address, ...options, "--cluster-yes"];
    // --cluster-yes does not cover the prompts about unassigned slots.
    // With --cluster-search-multiple-owners, redis-cli asks every node about every slot.
    const { code, output } = await run(words, { stdin: "yes\n".repeat(8) }, repetitions(60_000, 300_000));
    return { code, output: this.named(output) };
  }

  /**
   * Waits until every running node has received a new PONG from each running peer that it knows. After two
   * rounds, every change has reached all nodes.
   */
  async untilHeartbeats(rounds = 2): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const sinceMs = Date.now();
      await eventually(
        async () =>
          (await Promise.all(this.running.map((node) => this.#hasPongsSince(node, sinceMs)))).every(Boolean),
        "every node has a new PONG from every peer",
      );
    }
  }

  async #hasPongsSince(node: FixtureNode, sinceMs: number): Promise<boolean> {
    const lines = (await node.client.text("CLUSTER", "NODES")).trimEnd().split("\n");
    const ports = new Set(this.running.map(({ port }) => port));
    return lines.every((line) => {
      const [, address = "", flags = "", , , pong] = line.split(" ");
      const isPeer = !flags.includes("myself") && ports.has(Number(/:(\d+)@/.exec(address)?.[1]));
      return !isPeer || Number(pong) > sinceMs;
    });
  }

  /** Returns a node's CLUSTER NODES lines, sorted and without timestamps or epochs. */
  async viewOf(node: FixtureNode): Promise<string[]> {
    const lines = await nodesOf(node.port);
    return lines.map((line) => this.named(formatLine(line))).toSorted();
  }
}

function formatLine({ id, flags, master, slots }: NodeLine): string {
  return [id, flags.join(","), master, ...slots].join(" ");
}

/**
 * Returns the two-digit prefix of a node's ID. The prefix makes the masters' IDs sort in epoch order. A
 * replica's prefix has the same first digit as its master's prefix.
 */
function orderOf(role: Role, roles: readonly Role[]): string {
  const masters = roles.filter(({ replicaOf }) => replicaOf === undefined);
  const place = masters.findIndex(({ name }) => name === (role.replicaOf ?? role.name));
  const rank = roles.filter(({ replicaOf }) => replicaOf === role.replicaOf).indexOf(role);
  return role.replicaOf === undefined ? `${place + 1}0` : `${place + 1}${rank + 1}`;
}

function nodesConf(nodes: readonly FixtureNode[], self: FixtureNode): string {
  const masters = nodes.filter(({ role }) => role.replicaOf === undefined);
  const lines = nodes.map((node) => {
    const { role, id, port } = node;
    const master = masters.find(({ name }) => name === (role.replicaOf ?? role.name))!;
    const flags = `${node === self ? "myself," : ""}${master === node ? "master" : "slave"}`;
    const epoch = masters.indexOf(master) + 1;
    const place = `${id} 127.0.0.1:${port}@${port + BUS_OFFSET} ${flags}`;
    return `${place} ${master === node ? "-" : master.id} 0 0 ${epoch} connected ${role.slots ?? ""}`.trimEnd();
  });
  return `${lines.join("\n")}\nvars currentEpoch ${masters.length} lastVoteEpoch 0\n`;
}
