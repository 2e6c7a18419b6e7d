// Binds the proxy's connections to a pinned database, gives them a ticket when the database leaves this node, and
// restores their state from a former owner's ticket. docs/contributors/proxy.md describes the protocol.
import { bytesOf } from "../../../base/byte-text.ts";
import { streamPositions } from "../../../cluster/handover.ts";
import type { ClusterRequest } from "../../../cluster/requests/request.ts";
import { redirect, refusalText } from "../../../cluster/route.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import type { HandoverReport } from "../../../cluster/state/handovers.ts";
import type { Client } from "../../../commands/client.ts";
import type { Bindings } from "../../../commands/context.ts";
import type { CommandTable } from "../../../commands/table.ts";
import type { Config } from "../../../config/config.ts";
import { Args } from "../../../engine/args.ts";
import { PINNED_SLOTS, pinnedSlotOf } from "../../../engine/pinned-slots.ts";
import { randomHex } from "../../../io/random.ts";
import { openSockets } from "../../../io/sockets.ts";
import { MAX_TERMS, MOVED_PUSH, RELAY_NOT_READY } from "../../../resp/bound-connection.ts";
import { ReplyError, TOO_MANY_CLIENTS } from "../../../resp/errors.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { NodeAccessControl } from "../../access/access-control.ts";
import { type ClientConnection, connectionOf } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import type { NodeTransactions } from "../../execution/transactions.ts";
import type { BlockedClients } from "../../pubsub/blocked-clients.ts";
import { bulk, encodeMessage, type NodePubSub } from "../../pubsub/pubsub.ts";
import type { KeyTracking } from "../../pubsub/tracking.ts";
import type { Transfer } from "./replay-buffer.ts";
import type { ReplayBuffers } from "./replay-buffers.ts";
import { type BoundPipelines, NOT_BOUND } from "./pipelines.ts";
import { ProxyRelay } from "./relay.ts";
import type { SubscriberGate } from "./subscriber-gate.ts";
import { cannotResume, parseTicket, SUBSCRIBE_COMMANDS, type Subscription, type Ticket } from "./ticket.ts";

const NOT_PINNED = new ReplyError("ERR only a connection that has selected a pinned database can be bound");
/** Bound connections leave this many sockets to the clients that `maxclients` admits. */
const SPARE_SOCKETS = 32;
const NOT_FRESH = new ReplyError(
  "ERR a connection with a transaction, subscriptions or watched keys cannot be bound or resumed",
);

interface BoundParts {
  readonly acl: NodeAccessControl;
  readonly blockedClients: BlockedClients;
  readonly clients: Clients;
  readonly config: Config;
  readonly replayBuffers: ReplayBuffers;
  readonly pipelines: BoundPipelines;
  readonly pubsub: NodePubSub;
  readonly subscriberGate: SubscriberGate;
  readonly table: CommandTable;
  readonly tracking: KeyTracking;
  readonly transactions: NodeTransactions;
}

interface BoundCluster {
  readonly state: Readonly<ClusterState>;
  ask(request: ClusterRequest): unknown;
  afterStep(work: () => void): void;
}

const needsTicket = ({ subscriptions, isWatching }: ClientConnection): boolean =>
  subscriptions !== undefined || isWatching;

export class BoundConnections implements Bindings {
  /** Upward link. Undefined outside cluster mode. */
  cluster: BoundCluster | undefined;
  /** The state at the last `update`. */
  readonly #owned = new Set<number>();
  /** The databases that have had no owner since this node was a solo node. */
  readonly #unassigned = new Set<number>();
  #wasCutOff = false;
  /** By owned database: this node's term, and then the earlier terms whose writes it has. */
  readonly #terms = new Map<number, readonly string[]>();
  #scanTag: bigint | undefined;

  readonly #relay: ProxyRelay;

  constructor(private readonly parts: BoundParts) {
    this.#relay = new ProxyRelay(parts.pubsub, (client, subcommand) =>
      this.#checkAccess(client, parts.table.idOf(`client|${subcommand}`), ["client", subcommand]),
    );
  }

  get pipelines(): BoundPipelines {
    return this.parts.pipelines;
  }

  get scanTag(): bigint {
    return (this.#scanTag ??= BigInt(`0x${randomHex(2)}`));
  }

  bind(client: Client): void {
    const connection = connectionOf(client);
    const isPinning = this.cluster !== undefined && this.parts.config.flag("cluster-pinned-databases");
    if (!isPinning || pinnedSlotOf(client.database) === undefined) throw NOT_PINNED;
    if (client.boundDatabase === client.database) return;
    if (needsTicket(connection) || client.cannotBlock) throw NOT_FRESH;
    if (openSockets.count + SPARE_SOCKETS > openSockets.limit) throw TOO_MANY_CLIENTS;
    this.#relay.leave(client);
    client.boundDatabase = client.database;
    this.parts.clients.bound.add(connection);
  }

  unbind(client: Client): void {
    if (client.boundDatabase === 0) return;
    this.onClientClosed(connectionOf(client));
    client.boundDatabase = 0;
  }

  onClientClosed(client: ClientConnection): void {
    if (this.parts.clients.bound.delete(client)) this.#relay.leave(client);
  }

  relay(client: Client, message: string): number {
    if (!this.#checkOwner(client)) throw RELAY_NOT_READY;
    return this.#relay.send(connectionOf(client), message);
  }

  /** Call when slot ownership or the cluster's health may have changed, before any client gets a reply about it. */
  update(): void {
    const { state } = this.cluster!;
    for (const [index, slot] of PINNED_SLOTS.entries()) {
      const database = index + 1;
      const owner = state.solo ? state.myself : state.slots.owner(slot);
      if (owner === state.myself) this.#onOwned(database);
      else if (this.#owned.delete(database)) this.#onLost(database);
      if (!state.solo && owner !== undefined) this.#unassigned.delete(database);
      else if (state.solo) this.#unassigned.add(database);
    }
    const isCutOff = !state.solo && !state.ok && !state.isCurrent;
    if (isCutOff && !this.#wasCutOff)
      for (const client of this.parts.clients.all())
        if (client.boundDatabase !== 0 && (client.subscriptions ?? client.tracking) !== undefined)
          client.close(
            "this node is cut off from the cluster, so its pinned database may have another owner",
          );
    this.#wasCutOff = isCutOff;
  }

  #onOwned(database: number): void {
    if (this.#owned.has(database)) return;
    this.#owned.add(database);
    this.#relay.onOwned(database, this.cluster!.state.solo || this.#unassigned.has(database));
  }

  #onLost(database: number): void {
    const { state } = this.cluster!;
    const { outgoing } = state.handovers;
    const transfer = {
      ...this.#unplannedTransfer(database),
      handover: outgoing.get(database) ?? "",
      positions: streamPositions(state),
    };
    outgoing.delete(database);
    this.parts.replayBuffers.onDatabaseLost(database, transfer);
    this.parts.subscriberGate.open(database);
    this.#relay.onLost(database);
    const bound = [...this.parts.clients.bound].filter(({ boundDatabase }) => boundDatabase === database);
    this.#report(database, transfer, bound.filter(({ subscriptions }) => subscriptions !== undefined).length);
    this.#terms.delete(database);
    for (const client of bound)
      if (needsTicket(client) || client.tracking !== undefined) this.#redirect(client, transfer);
  }

  #report(database: number, { owner, handover }: Transfer, subscriberCount: number): void {
    if (owner === undefined || handover === "") return;
    const cluster = this.cluster!;
    const report = { id: handover, database, subscriberCount, terms: this.#terms.get(database) ?? [] };
    cluster.afterStep(() => cluster.ask({ type: "reportHandover", node: owner, report }));
  }

  onHandoverEnded(id: string, database: number, isTaken: boolean): void {
    const { replayBuffers, subscriberGate } = this.parts;
    replayBuffers.onHandoverEnded(id, database, isTaken);
    const handover = replayBuffers.find(id, database)?.handover;
    // A source that has sent no marker sends no report either.
    if (handover?.askedAtMs.has(handover.source) === true && !handover.awaitedHere.has(handover.source))
      subscriberGate.close(database, id);
  }

  onHandoverReported({ id, database, subscriberCount, terms }: HandoverReport): void {
    if (this.parts.replayBuffers.find(id, database)?.phase !== "owning") return;
    this.#terms.set(database, [...this.#openTerm(database), ...terms].slice(0, MAX_TERMS));
    this.parts.subscriberGate.onReported(database, id, subscriberCount);
  }

  /** Names this node's term at its first use. Returns the database's terms. */
  #openTerm(database: number): readonly string[] {
    if (!this.#terms.has(database)) this.#terms.set(database, [randomHex(8)]);
    return this.#terms.get(database)!;
  }

  /** Throws a redirect if another node owns the client's database. Returns false if it has no owner. */
  #checkOwner(client: Client): boolean {
    if (client.boundDatabase === 0) throw NOT_BOUND;
    const { state } = this.cluster!;
    const slot = pinnedSlotOf(client.boundDatabase)!;
    const owner = state.solo ? state.myself : state.slots.owner(slot);
    if (owner === undefined || owner === state.myself) return owner !== undefined;
    throw new ReplyError(refusalText(redirect(state, "moved", { slot, client }, owner))!);
  }

  writeTerms(client: Client, reply: Reply): void {
    if (!this.#checkOwner(client)) return reply.array(0);
    const terms = this.#openTerm(client.boundDatabase);
    reply.array(terms.length);
    for (const term of terms) reply.bulkLatin1(term);
  }

  #unplannedTransfer(database: number): Transfer {
    const owner = this.cluster!.state.slots.owner(pinnedSlotOf(database)!);
    return { owner: owner?.id, handover: "", positions: undefined };
  }

  /** Moves the client's state into a ticket, and refuses all its later requests. */
  #redirect(client: ClientConnection, transfer: Transfer): void {
    const { blockedClients, pubsub, tracking, transactions } = this.parts;
    const { state } = this.cluster!;
    const owner = state.nodes.get(transfer.owner ?? "");
    if (owner === undefined) return client.close("its pinned database has no owner");
    if (client.isExecuting) return client.close("its pinned database moved during its script or transaction");
    const slot = pinnedSlotOf(client.boundDatabase)!;
    const moved = refusalText(redirect(state, "moved", { slot, client }, owner))!;
    const ticket = JSON.stringify(this.#ticketFor(client, transfer));
    tracking.stop(client);
    transactions.discard(client);
    pubsub.unsubscribeAll(client);
    pubsub.push(client, bytesOf(`>3\r\n${bulk(MOVED_PUSH)}${bulk(moved)}${bulk(ticket)}`));
    client.movedError = new ReplyError(moved);
    if (client.state.kind === "blocked" && client.state.on !== "other")
      blockedClients.unblockWithError(client, client.movedError);
  }

  #ticketFor(client: ClientConnection, { handover, positions }: Transfer): Ticket {
    const { boundDatabase: database, delivered, subscriptions } = client;
    // An earlier owner may have delivered messages that have not reached this node yet.
    const latest = ([stream, number]: [string, number]): [string, number] => [
      stream,
      Math.max(number, delivered?.get(stream) ?? 0),
    ];
    return {
      database,
      handover,
      positions:
        positions === undefined || subscriptions === undefined ? null : Array.from(positions, latest),
      subscriptions: (["channel", "pattern", "shard"] as const).flatMap((kind) =>
        Array.from(subscriptions?.[kind] ?? [], (name): Subscription => [kind, name]),
      ),
      watches: this.parts.transactions.watches.save(client, database),
    };
  }

  resume(caller: Client, text: string, reply: Reply): void {
    const { replayBuffers, pubsub, transactions } = this.parts;
    const client = connectionOf(caller);
    const database = client.boundDatabase;
    // The permissions are those of the selected database.
    if (database === 0 || database !== client.database)
      throw cannotResume("the connection is not bound to its selected database");
    if (needsTicket(client) || client.cannotBlock) throw NOT_FRESH;
    const ticket = parseTicket(text, database);
    const { subscriptions, watches } = ticket;
    const isSubscriber = subscriptions.length > 0;
    if (isSubscriber) this.parts.subscriberGate.onResuming(database, ticket.handover);
    for (const [kind, name] of subscriptions) this.#authorize(client, SUBSCRIBE_COMMANDS[kind], name);
    for (const [key] of watches ?? []) this.#authorize(client, "watch", key);
    const replayBuffer = replayBuffers.find(ticket.handover, database);
    if (isSubscriber && replayBuffer === undefined)
      throw cannotResume(
        "this node has no replay buffer of the transfer, which was unplanned or too long ago",
      );
    if (isSubscriber && this.#wasCutOff) throw cannotResume("this node is cut off from the cluster");
    const missed = isSubscriber ? replayBuffer!.messagesAfter(ticket) : [];

    reply.ok();
    if (watches === null || watches.some(([key]) => replayBuffer?.mayHaveChanged(key) ?? true))
      client.isDirty = true;
    else transactions.watches.restore(client, database, watches);
    client.delivered = isSubscriber ? new Map(ticket.positions) : undefined;
    for (const [kind, name] of subscriptions) pubsub.subscribe(client, kind, name);
    for (const { subscription, channel, payload } of missed)
      if (client.user.canReceiveMessage(channel))
        pubsub.push(client, encodeMessage(client.protocol, subscription, channel, payload));
    if (typeof replayBuffer?.phase === "object") this.#redirect(client, replayBuffer.phase);
    else if (!this.#owned.has(database)) this.#redirect(client, this.#unplannedTransfer(database));
  }

  /** Throws a ReplyError unless the client could send the request itself. */
  #authorize(client: ClientConnection, command: string, name: string): void {
    const { table } = this.parts;
    const row = table.named(command);
    if (row === undefined || !table.isCallable(row)) throw cannotResume(`'${command}' is disabled`);
    this.#checkAccess(client, row.id, [command, name]);
  }

  #checkAccess(client: ClientConnection, id: number, words: readonly string[]): void {
    if (!client.user.isRestricted) return;
    const refusal = this.parts.acl.refusal(client, id, Args.of(words.map((word) => bytesOf(word))));
    if (refusal !== undefined) throw refusal;
  }
}
