// Decides whether a search command runs on this node alone or on all shards, and blocks its client in the second case.
import type { Users } from "../../../acl/users.ts";
import { printableLine } from "../../../base/printable.ts";
import { isSameVersion } from "../../../catalog/catalog.ts";
import { activeMasters, servesAllSlots } from "../../../cluster/shard-queries/shard-slots.ts";
import { monotonicMs } from "../../../io/clock.ts";
import type { Log } from "../../../io/serving/log.ts";
import { nameText } from "../../../rdb/indexes/stored-index.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Catalog } from "../../../search/catalog.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import { UNKNOWN_INDEX } from "../../../search/results/errors.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ClientConnection } from "../../connections/client.ts";
import { RETRY_WINDOW_MS } from "../../peers/retries.ts";
import type { BlockedClients } from "../../pubsub/blocked-clients.ts";
import type { AggregationKind } from "../aggregations.ts";
import type { ClusterSearch, Revision } from "../cluster-link.ts";
import { deferReply } from "../deferred-reply.ts";
import type { Indexes } from "../indexes.ts";
import type { Profile } from "../profile.ts";
import type { NodeSearch } from "../search.ts";
import type { Coordinator } from "./coordinator.ts";
import { type OnEnd, Operation } from "./operation.ts";
import type { PeerRequests } from "./peer-requests.ts";
import type { RemoteCursors } from "./remote-cursors.ts";
import { IN_USE } from "./shard.ts";
import type { SharedCatalog } from "./shared-catalog.ts";

const NEEDS_ALL_SLOTS = new ReplyError(
  "ERR in a cluster, a transaction or a script can use a search index only on a master that serves all slots",
);

const CURSOR_ELSEWHERE = new ReplyError(
  "ERR a transaction or a script can use only the cursors of its own node",
);

interface CommandsParts {
  readonly blockedClients: BlockedClients;
  readonly cluster: Cluster;
  readonly coordinator: Coordinator;
  readonly endpoint: PeerRequests;
  readonly indexes: Indexes;
  readonly log: Log;
  readonly remoteCursors: RemoteCursors;
  readonly search: NodeSearch;
  readonly shared: SharedCatalog;
  readonly users: Users;
}

export class ClusterCommands implements ClusterSearch {
  readonly #operations = new Set<Operation>();
  /** The earliest time of the next attempt to drop an idle TEMPORARY index. */
  readonly #expiryDueAtMs = new WeakMap<IndexDefinition, number>();

  constructor(private readonly parts: CommandsParts) {}

  get isSolo(): boolean {
    return this.parts.cluster.state.solo;
  }

  get hasPeers(): boolean {
    return this.parts.cluster.state.nodes.size > 1;
  }

  query(
    client: ClientConnection,
    kind: "search" | "tagvals" | AggregationKind,
    [name = "", ...words]: readonly string[],
    profile?: Profile,
  ): boolean {
    const { coordinator, indexes, shared } = this.parts;
    const isReady = (): boolean =>
      indexes.unreadySlots(shared.catalog.resolve(name)?.name ?? name) === undefined;
    // Slots can move while a client waits for the index, and only a coordinator notices that.
    if (this.#actsAlone(client, isReady)) return false;
    return this.#block(client, "read", (operation) =>
      kind === "search"
        ? coordinator.search(operation, client.user, name, words, profile)
        : kind === "tagvals"
          ? coordinator.tagValues(operation, client.user, name, words)
          : coordinator.aggregate(operation, client.user, kind, name, words, profile),
    );
  }

  cursor(client: ClientConnection, database: number, words: readonly string[]): boolean {
    const { remoteCursors } = this.parts;
    if (!remoteCursors.isRemote(words)) return false;
    if (client.cannotBlock) throw CURSOR_ELSEWHERE;
    return this.#block(client, "read", (operation) =>
      remoteCursors.run(operation, client.user, database, words),
    );
  }

  info(client: ClientConnection, [name = ""]: readonly string[]): boolean {
    if (this.#actsAlone(client, () => true)) return false;
    return this.#block(client, "read", (operation) =>
      this.parts.coordinator.info(operation, client.user, name),
    );
  }

  create(client: ClientConnection, words: readonly string[]): boolean {
    // During a recovery, the other masters may lack the replicas that they need to store a definition.
    if (client.fillsSlots || this.#changesAlone(client)) return false;
    const { coordinator, search } = this.parts;
    const parse = (): IndexDefinition => search.parseCreate(client, words);
    return this.#block(client, "write", (operation) => coordinator.create(operation, words[0]!, parse));
  }

  revise(client: ClientConnection, revision: Revision): boolean {
    if (client.fillsSlots || this.#changesAlone(client)) return false;
    return this.#block(client, "write", (operation) => this.parts.coordinator.revise(operation, revision));
  }

  describe(client: ClientConnection, name: string, write: (reply: Reply, catalog: Catalog) => void): boolean {
    if (this.#actsAlone(client, () => true)) return false;
    return this.#block(client, "read", (operation) =>
      this.parts.coordinator.describe(operation, name, write),
    );
  }

  drop(client: ClientConnection, words: readonly string[]): boolean {
    if (this.#changesAlone(client)) return false;
    const { coordinator, search } = this.parts;
    return this.#block(client, "write", (operation) =>
      coordinator.drop(
        operation,
        client.user,
        words[0]!,
        ({ definition }) => search.parseDrop(client, definition!, words) && "check",
      ),
    );
  }

  /** This master may have missed searches, so the index is dropped only if every master finds it idle. */
  expire(definition: IndexDefinition): boolean {
    const { cluster, coordinator, log, shared, users } = this.parts;
    if (!this.hasPeers) return false;
    if (cluster.state.myself.slotCount === 0 || monotonicMs() < (this.#expiryDueAtMs.get(definition) ?? 0))
      return true;
    this.#expiryDueAtMs.set(definition, Infinity);
    const { name } = definition;
    const { version } = shared.catalog.get(name)!;
    const subject = `the idle TEMPORARY index ${nameText(name)}`;
    const operation = this.#begin((result) => {
      if (!(result instanceof ReplyError)) return log.warn(`Dropped ${subject} and its documents`);
      const isInUse = result.message === IN_USE.message;
      if (!isInUse && result !== UNKNOWN_INDEX)
        log.warn(`Cannot drop ${subject}: ${printableLine(result.message)}`);
      const delaySeconds = isInUse ? 1 : definition.idleSeconds!;
      this.#expiryDueAtMs.set(definition, monotonicMs() + delaySeconds * 1000);
    });
    coordinator.drop(operation, users.superuser, name, (entry) => {
      if (!isSameVersion(entry.version, version)) throw UNKNOWN_INDEX;
      return "checkIdle";
    });
    return true;
  }

  serve(client: ClientConnection, words: readonly string[], reply: Reply): void {
    this.parts.endpoint.serve(client, words, reply);
  }

  beforeFlush(): void {
    this.parts.shared.beforeFlush();
  }

  stop(): void {
    for (const { retries } of this.#operations) retries.stop();
  }

  #changesAlone(client: ClientConnection): boolean {
    return (
      !this.hasPeers || this.#actsAlone(client, () => activeMasters(this.parts.cluster.state).length === 1)
    );
  }

  /**
   * Throws if the client needs other nodes, but cannot wait for them.
   * @param isPreferred asked if this node serves all slots and the client could wait
   */
  #actsAlone(client: ClientConnection, isPreferred: () => boolean): boolean {
    if (this.isSolo || client.kind === "master") return true;
    const servesAll = servesAllSlots(this.parts.cluster.state);
    if (!client.cannotBlock) return servesAll && isPreferred();
    if (!servesAll) throw NEEDS_ALL_SLOTS;
    return true;
  }

  /** A read ends when its client disconnects. A write continues, like any command that a node has received. */
  #block(client: ClientConnection, kind: "read" | "write", start: (operation: Operation) => void): true {
    const operation = this.#begin((result) =>
      answer((reply) => {
        if (result instanceof ReplyError) throw result;
        result(reply);
      }),
    );
    try {
      start(operation); // its later steps follow responses, so none runs before this call returns
    } catch (error) {
      this.#cancel(operation);
      throw error;
    }
    const ended = kind === "read" ? () => this.#cancel(operation) : undefined;
    const answer = deferReply(this.parts.blockedClients, client, 0, undefined, ended);
    return true;
  }

  #begin(onEnd: OnEnd): Operation {
    const operation = new Operation(Math.max(RETRY_WINDOW_MS, this.parts.indexes.timeLimitMs()), (result) => {
      this.#operations.delete(operation);
      onEnd(result);
    });
    this.#operations.add(operation);
    return operation;
  }

  #cancel(operation: Operation): void {
    operation.retries.stop();
    this.#operations.delete(operation);
  }
}
