// Runs a request of `command()` on a cluster. A request for data goes through a pool of the proxy. Any other request
// administers the nodes, so its tips decide whether it runs on all nodes, on all masters or on one master.
import { isReplica } from "../../../cluster/node.ts";
import { findKeys } from "../../../commands/getkeys.ts";
import { KeyPositions } from "../../../commands/key-finders.ts";
import type { Row } from "../../../commands/table.ts";
import { pinnedSlotOf } from "../../../engine/pinned-slots.ts";
import { commandsOf } from "../../../proxy/commands.ts";
import { InnerClient } from "../../../proxy/inner/client.ts";
import { coversAllShards } from "../../../proxy/routing/route.ts";
import { fanOutOf } from "../../../proxy/routing/tips.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { INVALID_CURSOR } from "../../../resp/errors.ts";
import type { CommandReply } from "../../api.ts";
import type { ClusterParts } from "../../deployment.ts";
import type { EmbeddedNode } from "../../nodes/node.ts";
import { slotOfKey } from "../../placement.ts";
import { decodeReply, mergeReplies } from "../reply.ts";
import { Request, type RequestListener } from "../request.ts";
import { PatientRouter } from "./router.ts";
import { LocalShards, unavailabilityIn } from "./shards.ts";

const routes = new WeakMap<ClusterParts, ClusterRoute>();
const keys = new KeyPositions();

/** Runs an encoded request. Rejects with a ReplyError for an error reply. */
export async function runOnCluster(
  cluster: ClusterParts,
  encoded: Uint8Array,
  database: number,
  listener: RequestListener,
): Promise<CommandReply> {
  const running = cluster.members.find(({ node }) => node.isRunning)?.node;
  if (running === undefined) throw new Error("no node of the cluster is running");
  const request = new Request(encoded, database, running, listener, { sharding: "slot" });
  return await routes.getOrInsertComputed(cluster, () => new ClusterRoute(cluster, request)).run(request);
}

class ClusterRoute {
  readonly #set: LocalShards;
  /** By database. A blocked request keeps its client, and the next request gets another. */
  readonly #idleClients: InnerClient[][] = [];
  /** Number of unfinished iterations of SCAN. */
  #scanCount = 0;

  constructor(cluster: ClusterParts, { table }: Request) {
    this.#set = new LocalShards(() => cluster.members.map(({ node }) => node));
    this.#set.pool.commands = commandsOf(table);
  }

  run(request: Request): Promise<CommandReply> {
    const { args, database, row, table } = request;
    this.#set.latestRequest = request;
    this.#set.update();
    if (row === undefined) return this.#runOnNodes(request);
    const pinnedSlot = followsPinnedDatabase(row) ? pinnedSlotOf(database) : undefined;
    if (row.fullName === "scan") {
      // Earlier moves concern no new iteration. Their times may be in the future, if a test has set the clock back.
      if (this.#scanCount++ === 0) this.#set.slots.movedAtMs.fill(0);
      return this.#scanAll(request, pinnedSlot).finally(() => this.#scanCount--);
    }
    if (pinnedSlot !== undefined || coversAllShards(row))
      return this.#runOnPool(request, request.encoded, pinnedSlot);
    if (!findKeys(table, row.id, args, keys) || keys.count === 0) return this.#runOnNodes(request);
    // Fail before any part runs.
    if (keys.count > 1)
      for (let n = 0; n < keys.count; n++)
        void this.#set.shardAt(slotOfKey(args.view(keys.position(n)))).node.responsive;
    return this.#runOnPool(request, request.encoded);
  }

  async #runOnPool({ database }: Request, encoded: Uint8Array, slot?: number): Promise<CommandReply> {
    const idle = (this.#idleClients[database] ??= []);
    const client =
      idle.pop() ??
      new InnerClient(this.#set, { protocol: 2, database }, (...parts) => new PatientRouter(...parts));
    const reply = await client.run(encoded, slot);
    idle.push(client);
    const failure = unavailabilityIn(reply);
    if (failure !== undefined) throw failure;
    return decodeReply(reply);
  }

  /** Runs a whole iteration in one call, and returns each key once. */
  async #scanAll(request: Request, pinnedSlot: number | undefined): Promise<CommandReply> {
    const { args } = request;
    if (args.latin1(1) !== "0") throw INVALID_CURSOR;
    const options = Array.from({ length: args.count - 2 }, (_, i) => args.view(i + 2));
    const found = new Map<string, CommandReply>();
    let cursor = "0";
    do {
      const step = encodeRequest([args.view(0), cursor, ...options]);
      const [next, page] = (await this.#runOnPool(request, step, pinnedSlot)) as [string, CommandReply[]];
      for (const key of page) found.set(`${typeof key} ${String(key)}`, key);
      cursor = next;
    } while (cursor !== "0");
    return ["0", [...found.values()]];
  }

  async #runOnNodes(request: Request): Promise<CommandReply> {
    const { targets, merge } = fanOutOf(request.row?.command) ?? {};
    const running = this.#set.nodes.map(({ node }) => node).filter(({ isRunning }) => isRunning);
    const masters = this.#masters(running);
    if (merge === undefined)
      return decodeReply(
        await request.runOn(
          masters.find(({ isRunning, domain }) => isRunning && !domain.isPaused) ?? masters[0]!,
        ),
      );
    const nodes = targets === "nodes" ? running : masters;
    for (const node of nodes) void node.responsive; // fail before the request runs anywhere
    return mergeReplies(await Promise.all(nodes.map((node) => request.runOn(node))), merge);
  }

  /** Includes a stopped master that owns slots, because a result would be partial without it. */
  #masters(running: readonly EmbeddedNode[]): readonly EmbeddedNode[] {
    const owners = new Set(this.#set.shards.map(({ node }) => node));
    const isEmptyMaster = ({ cluster: { state } }: EmbeddedNode): boolean =>
      !isReplica(state.myself) && state.myself.slotCount === 0;
    return [...new Set([...running.filter((node) => owners.has(node) || isEmptyMaster(node)), ...owners])];
  }
}

/** False for a command with a shard channel, and for one that covers the cluster, such as CONFIG SET or FLUSHALL. */
function followsPinnedDatabase(row: Row): boolean {
  const { command, group } = row;
  if (command.keys?.length) return group !== "pubsub";
  return command.usesDatabase === true || (fanOutOf(command)?.merge === undefined && !coversAllShards(row));
}
