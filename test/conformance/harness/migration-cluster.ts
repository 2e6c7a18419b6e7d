// A small cluster for slot migration tests. Masters `a` (the source) and `b` (the target) own half of the
// slots each, and optionally have the replicas `ra` and `rb`. The slots that tests migrate initially belong
// to `a`.
import { CommandLink } from "../../../src/client/command-link.ts";
import { join } from "../../../src/local-cluster/join.ts";
import type { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { parseNodes } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { ownsSlot } from "../../support/migration/atomic-migration.ts";
import { type Flags, type Server, startRedis, startSubject } from "../../support/servers.ts";
import type { NamedNode } from "./node-text.ts";

export type NodeName = "a" | "b" | "ra" | "rb";

/** The slot of the hash tag {b}. Most tests migrate this slot. */
export const SLOT = 3300;

export type Start = (scope: Scope, flags: Flags) => Promise<Server>;

const JOIN_MS = 40_000;

export class MigrationCluster {
  /** The config epochs of `a` and `b` after the last `reset`. */
  #epochs: readonly number[] = [];

  private constructor(
    readonly servers: ReadonlyMap<NodeName, Server>,
    readonly ids: ReadonlyMap<NodeName, string>,
    private readonly links: ReadonlyMap<NodeName, Client>,
  ) {}

  /** @param starts the function that starts each node; a cluster may mix redis-server and slotmesh */
  static async start(
    scope: Scope,
    starts: Readonly<Partial<Record<NodeName, Start>>>,
    flags: Flags = {},
  ): Promise<MigrationCluster> {
    const names = (["a", "b", "ra", "rb"] as const).filter((name) => starts[name] !== undefined);
    const all = { "cluster-enabled": "yes", "cluster-node-timeout": 15_000, "repl-diskless-sync-delay": 0 };
    const started = await Promise.all(names.map((name) => starts[name]!(scope, { ...all, ...flags })));
    const links = await Promise.all(
      started.map(({ port }) => CommandLink.open({ host: "127.0.0.1", port }, 5000)),
    );
    try {
      await join(links, { masters: 2, timeoutMs: JOIN_MS });
      const ids = await Promise.all(links.map((link) => link.text("CLUSTER", "MYID")));
      const clients = await Promise.all(started.map((server) => server.connect()));
      return new MigrationCluster(
        new Map(names.map((name, i) => [name, started[i]!])),
        new Map(names.map((name, i) => [name, ids[i]!])),
        new Map(names.map((name, i) => [name, clients[i]!])),
      );
    } finally {
      for (const link of links) link.close();
    }
  }

  /** Starts two independent standalone servers instead of a cluster. */
  static async alone(
    scope: Scope,
    starts: readonly [a: Start, b: Start],
    flags: Flags = {},
  ): Promise<MigrationCluster> {
    const [a, b] = await Promise.all(
      starts.map((start) => start(scope, { "cluster-enabled": "no", ...flags })),
    );
    const clients = await Promise.all([a!.connect(), b!.connect()]);
    return new MigrationCluster(
      new Map([
        ["a", a!],
        ["b", b!],
      ]),
      new Map(),
      new Map([
        ["a", clients[0]!],
        ["b", clients[1]!],
      ]),
    );
  }

  server(name: NodeName): Server {
    const server = this.servers.get(name);
    if (server === undefined) throw new Error(`there is no node ${name}`);
    return server;
  }

  id(name: NodeName): string {
    return this.ids.get(name)!;
  }

  /** Returns the connection that this class uses to send commands to a node. */
  link(name: NodeName): Client {
    return this.links.get(name)!;
  }

  /** Runs FLUSHALL on both masters. */
  async flushAll(): Promise<void> {
    for (const name of ["a", "b"] as const) await this.link(name).ok("FLUSHALL");
  }

  /** Restores the initial state: no keys, and `slots` are stable and owned by `a`. */
  async reset(slots: readonly number[] = [SLOT]): Promise<void> {
    const masters = [this.link("a"), this.link("b")] as const;
    for (const slot of slots) {
      await Promise.all(masters.map((master) => master.ok("CLUSTER", "SETSLOT", slot, "STABLE")));
    }
    await Promise.all(masters.map((master) => master.ok("FLUSHALL")));
    // Wait until `a` knows the latest epoch of `b`. Otherwise `a` would not choose a greater epoch when it
    // takes the slots back.
    await this.#untilSame("epochs", (link) => viewOf(link, { slots: false }));
    const [a, b] = masters;
    for (const slot of slots) await this.#reclaimSlot(slot);
    for (const slot of slots) await b.ok("CLUSTER", "SETSLOT", slot, "NODE", this.id("a"));
    // Redis 7.0 can give a slot back to `b` for an old heartbeat, if it once saw `b` not claim that slot.
    await this.#untilSame("roles, epochs and slots", async (link) => {
      if (link === a) await this.#reclaimLostSlots(slots);
      return await viewOf(link, { slots: true });
    });
    // slotmesh reopens an import if the source takes the slot back before it has confirmed the move.
    for (const slot of slots) await b.ok("CLUSTER", "SETSLOT", slot, "STABLE");
    await this.untilCaughtUp();
    this.#epochs = await Promise.all(
      [a, b].map(async (link) =>
        Number(/cluster_my_epoch:(\d+)/.exec(await link.text("CLUSTER", "INFO"))?.[1]),
      ),
    );
  }

  /**
   * Sets a slot to IMPORTING on the target and then to MIGRATING on the source, in the same order as
   * redis-cli.
   */
  async open(slot = SLOT): Promise<void> {
    await this.link("b").ok("CLUSTER", "SETSLOT", slot, "IMPORTING", this.id("a"));
    await this.link("a").ok("CLUSTER", "SETSLOT", slot, "MIGRATING", this.id("b"));
  }

  /**
   * Assigns the slot to the target, first on the target and then on the source, in the same order as
   * redis-cli.
   */
  async close(slot = SLOT): Promise<void> {
    await this.link("b").ok("CLUSTER", "SETSLOT", slot, "NODE", this.id("b"));
    await this.link("a").ok("CLUSTER", "SETSLOT", slot, "NODE", this.id("b"));
  }

  /**
   * Waits until all nodes agree on roles, epochs and slot owners. Ignores the migrating and importing states.
   */
  async untilAgreed(): Promise<void> {
    await this.#untilSame("roles, epochs and slots", (link) => viewOf(link, { slots: true }));
  }

  /** Waits until `to` has received what `from` has sent on its outbound bus link, which also carries PUBLISH. */
  async untilDelivered(from: NodeName, to: NodeName): Promise<void> {
    const subscriber = await this.servers.get(to)!.connect();
    await subscriber.must("SUBSCRIBE", "delivery");
    await eventually(async () => {
      await this.link(from).must("PUBLISH", "delivery", "arrived");
      return subscriber.received.includes("arrived");
    });
    subscriber.close();
  }

  /** Waits until each replica has reached its master's replication offset. */
  async untilCaughtUp(): Promise<void> {
    for (const [replica, master] of [
      ["ra", "a"],
      ["rb", "b"],
    ] as const) {
      if (!this.links.has(replica)) continue;
      const offset = async (name: NodeName, field: string): Promise<number> => {
        const text = await this.link(name).text("INFO", "replication");
        return Number(new RegExp(`^${field}:(\\d+)`, "m").exec(text)?.[1]);
      };
      const wanted = await offset(master, "master_repl_offset");
      const hasCaughtUp = async (): Promise<boolean> =>
        (await offset(replica, "slave_repl_offset")) >= wanted;
      await eventually(hasCaughtUp, `${replica} reaches offset ${wanted}`);
    }
  }

  /**
   * Replaces each epoch in `text` with a label, because the absolute values differ between clusters. The
   * config epochs of `a` and `b` after the last `reset` become "a's" and "b's". Any other epoch becomes an
   * offset such as "a's+1".
   */
  relativeEpochs(text: string): string {
    const [a, b] = this.#epochs;
    const name = (epoch: number): string => {
      if (epoch === b) return "b's";
      return epoch === a ? "a's" : `a's+${epoch - a!}`;
    };
    return text
      .replaceAll(/\d+(?= (?:dis)?connected)/g, (epoch) => name(Number(epoch)))
      .replaceAll(
        /((?:cluster_current|cluster_my)_epoch:|BUMPED |STILL )(\d+)/g,
        (_, before: string, epoch) => `${before}${name(Number(epoch))}`,
      );
  }

  /** The name, node ID and port of each node, for normalizing replies before they are compared. */
  get named(): readonly (readonly [NodeName, NamedNode])[] {
    return Array.from(this.servers, ([name, { port }]) => [name, { id: this.ids.get(name), port }] as const);
  }

  async #untilSame(what: string, view: (link: Client) => Promise<string>): Promise<void> {
    let views: readonly string[] = [];
    const agree = async (): Promise<boolean> => {
      views = await Promise.all(Array.from(this.links.values(), view));
      return new Set(views).size === 1;
    };
    await eventually(agree, `all nodes report the same ${what}`).catch((reason: unknown) => {
      throw new Error(`${String(reason)}\n${views.join("\n--\n")}`, { cause: reason });
    });
  }

  async #reclaimLostSlots(slots: readonly number[]): Promise<void> {
    const own = parseNodes(await this.link("a").text("CLUSTER", "NODES")).find(
      ({ id }) => id === this.id("a"),
    )!;
    for (const slot of slots) if (!ownsSlot(own, slot)) await this.#reclaimSlot(slot);
  }

  /**
   * Gives a slot back to `a` by starting and finishing an import. Finishing an import gives `a` the greatest
   * config epoch, and `a` broadcasts its claim immediately. The claim therefore wins on nodes that have
   * recorded another owner.
   */
  async #reclaimSlot(slot: number): Promise<void> {
    await this.link("a").mustAll([
      ["MULTI"],
      ["CLUSTER", "DELSLOTS", slot],
      ["CLUSTER", "SETSLOT", slot, "IMPORTING", this.id("b")],
      ["CLUSTER", "SETSLOT", slot, "NODE", this.id("a")],
      ["EXEC"],
    ]);
  }
}

/** Returns CLUSTER NODES, sorted, without the fields that depend on the node that replies. */
async function viewOf(link: Client, { slots: withSlots }: { readonly slots: boolean }): Promise<string> {
  const lines = (await link.text("CLUSTER", "NODES")).trimEnd().split("\n");
  return lines
    .map((line) => {
      const [id, address, flags, master, , , epoch, , ...slots] = line.split(" ");
      const shown = withSlots ? slots.filter((slot) => !slot.startsWith("[")) : [];
      return [id, address, flags?.replace("myself,", ""), master, epoch, ...shown].join(" ");
    })
    .toSorted()
    .join("\n");
}

/** Starts two clusters with the same layout: one of redis-server nodes, and one of the server under test. */
export async function startBothClusters(
  scope: Scope,
  options: { readonly replicas?: boolean; readonly flags?: Flags } = {},
): Promise<{ readonly theirs: MigrationCluster; readonly ours: MigrationCluster }> {
  const [theirs, ours] = await Promise.all(
    [startRedis, startSubject].map((start) => {
      const masters = { a: start, b: start };
      return MigrationCluster.start(
        scope,
        options.replicas === true ? { ...masters, ra: start, rb: start } : masters,
        options.flags,
      );
    }),
  );
  return { theirs: theirs!, ours: ours! };
}
