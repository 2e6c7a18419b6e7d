// A cluster of real processes on simulated hosts. Host A announces 127.0.0.11, host B 127.0.0.12, and so on. Every
// node also listens on 127.0.0.1, where the test's own clients reach it.
import type { OperatorUi } from "../../../src/admin/operator-ui.ts";
import { splitSlots } from "../../../src/admin/node-view.ts";
import type { Scope } from "../cleanup.ts";
import type { Client } from "../client.ts";
import { type NodeLine, parseNodes, viewOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { type ExitResult, spawn } from "../process.ts";
import { type Flags, MAIN, type Server, type StartOptions, startSlotmesh } from "../servers.ts";
import { placed } from "./placements.ts";

export const NODE_TIMEOUT_MS = 60_000;
/** Redis 7.0 reports roles and epochs only in direct heartbeats, and pings one random node per second. */
const AGREEMENT_TIMEOUT_MS = 90_000;

export const addressOf = (host: string): string =>
  `127.0.0.${11 + host.codePointAt(0)! - "A".codePointAt(0)!}`;

/** Confirms every plan and prints nothing. */
export const agreeingUi = (): OperatorUi => ({
  interruptMessage: undefined,
  cleanUp: () => Promise.resolve(),
  confirm: () => Promise.resolve(true),
  printLine() {},
  showProgress() {},
});

export interface Member {
  readonly host: string;
  readonly id: string;
  readonly server: Server;
  readonly client: Client;
}

export interface Setup {
  readonly flags?: Flags;
  readonly options?: StartOptions;
  /** Connection flags for `run`. */
  readonly cliArgs?: readonly string[];
  readonly start?: typeof startSlotmesh;
}

export class PlacedCluster {
  /** By the names that `placed` gives the nodes: A1, A2, B1. */
  readonly members = new Map<string, Member>();

  private constructor(
    private readonly scope: Scope,
    private readonly setup: Setup,
  ) {}

  /** @param text the shards, in the notation of `placed` */
  static async start(scope: Scope, text: string, setup: Setup = {}): Promise<PlacedCluster> {
    const cluster = new PlacedCluster(scope, setup);
    const nodes = placed(text);
    const ports = await freePorts(nodes.length);
    await Promise.all(nodes.map(({ id }, i) => cluster.startNode(id, ports[i])));
    const masters = nodes.filter(({ hasSlots }) => hasSlots);
    for (const [i, { start, end }] of splitSlots(masters.length).entries())
      await cluster.at(masters[i]!.id).client.ok("CLUSTER", "ADDSLOTSRANGE", start, end);
    for (const [i, { id }] of nodes.entries()) {
      const { client } = cluster.at(id);
      await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
      for (const [j, { host }] of nodes.slice(0, i).entries())
        await client.ok("CLUSTER", "MEET", addressOf(host), ports[j]!);
    }
    await cluster.#untilAgreed();
    for (const { id, masterId } of nodes) {
      if (masterId === undefined) continue;
      const { client } = cluster.at(id);
      await client.ok("CLUSTER", "REPLICATE", cluster.at(masterId).id);
      await eventually(
        async () => (await client.text("INFO", "replication")).includes("master_link_status:up"),
        `${id} is in sync`,
      );
    }
    await cluster.#untilAgreed();
    return cluster;
  }

  /** Starts a node that is in no cluster. Its name begins with its host. */
  async startNode(name: string, port?: number): Promise<Member> {
    const { flags, options, start = startSlotmesh } = this.setup;
    const host = name[0]!;
    const all = {
      "cluster-enabled": "yes",
      "cluster-node-timeout": NODE_TIMEOUT_MS,
      "cluster-announce-ip": addressOf(host),
      bind: `127.0.0.1 ${addressOf(host)}`,
      ...flags,
    };
    const server = await start(this.scope, all, { ...options, ...(port !== undefined && { port }) });
    const client = await server.connect();
    const member = { host, id: await client.text("CLUSTER", "MYID"), server, client };
    this.members.set(name, member);
    return member;
  }

  at(name: string): Member {
    return this.members.get(name)!;
  }

  /** The address under which the cluster knows the node. */
  nameOf(name: string): string {
    const { host, server } = this.at(name);
    return `${addressOf(host)}:${server.port}`;
  }

  async view(name = "A1"): Promise<NodeLine[]> {
    return parseNodes(await this.at(name).client.text("CLUSTER", "NODES"));
  }

  async #untilAgreed(): Promise<void> {
    await eventually(
      async () => {
        const views = await Promise.all(Array.from(this.members.keys(), (name) => this.view(name)));
        const states = await Promise.all(
          Array.from(this.members.values(), ({ client }) => client.text("CLUSTER", "INFO")),
        );
        const isWhole =
          views[0]!.length === this.members.size && states.every((text) => text.includes("cluster_state:ok"));
        return isWhole && new Set(views.map(viewOf)).size === 1;
      },
      AGREEMENT_TIMEOUT_MS,
      "the nodes agree",
    );
  }

  /** Returns the hosts of each shard and of the masters, as A1 sees them. Everything is sorted. */
  async placement(): Promise<{ shards: string; masters: string }> {
    const lines = await this.view();
    const hostsOf = (nodes: readonly NodeLine[]): string =>
      nodes
        .map(({ id }) => [...this.members.values()].find((member) => member.id === id)!.host)
        .toSorted()
        .join("");
    const shards = lines
      .filter(({ master }) => master === "-")
      .map(
        ({ id, slots }) =>
          (slots.length > 0 ? "" : "-") +
          hostsOf(lines.filter((line) => line.id === id || line.master === id)),
      );
    return {
      shards: shards.toSorted().join(" "),
      masters: hostsOf(lines.filter(({ slots }) => slots.length > 0)),
    };
  }

  /** Runs a slotmesh command against a node. */
  run(words: readonly string[], entry = "A1"): Promise<ExitResult> {
    const connection = ["--port", String(this.at(entry).server.port), ...(this.setup.cliArgs ?? [])];
    return spawn(this.scope, [process.execPath, MAIN, ...words, ...connection]).exited;
  }
}
