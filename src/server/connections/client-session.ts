// The identity of a client, and the state that its commands set: user, protocol, flags, subscriptions, transaction
// and log offsets. `ClientConnection` adds input and output by inheritance, so that a request reads one object.
import type { User, Users } from "../../acl/users.ts";
import type { ClientKind, SubscriptionKind, TrackingState } from "../../commands/client.ts";
import type { Args } from "../../engine/args.ts";
import { formatClientAddress, formatServerAddress } from "../../io/serving/addresses.ts";
import type { Connection } from "../../io/sockets.ts";
import { Decoder } from "../../resp/decoder.ts";
import { NEEDS_AUTH, NEEDS_SCRIPT_FLAGS, NEEDS_UNSUBSCRIBED, REDIRECT_GATES } from "../base/gates.ts";
import type { Logs } from "./logs.ts";
import type { Transaction } from "./transaction.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { Sharding } from "../../resp/sharded-connection.ts";

type ClientSubscriptions = Readonly<Record<SubscriptionKind, Set<string>>>;

export interface Accounts {
  readonly users: Users;
  /** Returns the enabled user that the verified certificate names, if `tls-auth-clients-user` is set. */
  certificateUser(connection: Connection): User | undefined;
}

/** Memory per watched key, subscription or tracking prefix, without its name. */
const ENTRY_BYTES = 512;

export abstract class ClientSession {
  readonly decoder = new Decoder();
  user: User;
  /** Replaces `user` inside scripts (acl/script-user.ts). */
  scriptUser: User | undefined;
  /** False for a client that connected while a password was required, until it authenticates. */
  #hasLoggedIn = false;
  name = "";
  toolName = "";
  libraryName = "";
  libraryVersion = "";
  database = 0;
  /** The pinned database that the connection is bound to (cluster/bound/), or 0. */
  boundDatabase = 0;
  /** Defined if the client regards this node as one shard of a database (resp/sharded-connection.ts). */
  sharding: Sharding | undefined;
  /** The reply to every request, once the connection's state has left with its database. */
  movedError: ReplyError | undefined;
  /** By stream: the number of the last Pub/Sub message that a former owner of the database has delivered. */
  delivered: ReadonlyMap<string, number> | undefined;
  #protocol: 2 | 3 = 2;
  /** The RESP version of the current reply. A script has its own. */
  replyProtocol: 2 | 3 = 2;
  /** The gates that are closed for this client only. */
  closedGates = 0;
  /** Set by READONLY. */
  readsReplica = false;
  /** Set by CLUSTER RECOVER FILL. */
  fillsSlots = false;
  /** Set by ASKING, for the next request. */
  asking = false;
  /** The replication stream from this node's master. Its requests are never rejected or redirected. */
  isMaster = false;
  /** Set by SYNC and PSYNC. */
  isReplica = false;
  /** Set by CLIENT REPLY. "skipping" suppresses the reply to the next request. */
  replyMode: "on" | "off" | "skip" | "skipping" = "on";
  isNoEvict = false;
  isNoTouch = false;
  tracking: TrackingState | undefined;
  #subscriptions: ClientSubscriptions | undefined;
  transaction: Transaction | undefined;
  /** A watched key has changed. */
  isDirty = false;
  /** True while the current requests are calls from this client's script. */
  isInScript = false;
  scriptTimeUs: number | undefined;
  watchedCount = 0;
  /** Total length of the watched keys, and of the subscribed channels and patterns. */
  entryNameBytes = 0;
  /** Row id of the last command, even if it was rejected; -1 if none or unknown. */
  lastCommand = -1;
  /** The log offsets after the client's last batch or, inside a transaction, after MULTI. */
  backlogOffset = 0;
  aofOffset = 0;
  /** For the command logs: the time that a request took before it blocked on keys. */
  pendingLogUs: number | undefined;

  /** Called with each error reply. Set for the master, which receives no replies. */
  onError: ((text: string, command: string) => void) | undefined;
  /** Returns true if it has handled the unknown command. */
  onUnknownCommand: ((args: Args) => boolean) | undefined;
  /** Called with the argument of each ECHO. */
  onControlRecord: ((text: string) => void) | undefined;

  constructor(
    readonly id: number,
    readonly connection: Connection,
    private readonly accounts: Accounts,
  ) {
    this.user = accounts.users.default;
    this.resetUser();
  }

  get isUnixSocket(): boolean {
    return this.connection.path !== undefined;
  }

  get isTls(): boolean {
    return this.connection.isTls;
  }

  get address(): string {
    return formatClientAddress(this.connection);
  }

  get localAddress(): string {
    return formatServerAddress(this.connection);
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }

  set protocol(version: 2 | 3) {
    this.#protocol = this.replyProtocol = version;
  }

  get authenticated(): boolean {
    return (this.closedGates & NEEDS_AUTH) === 0;
  }

  /** On a proxy's connection, the user of the proxy's client must allow the database too. */
  canAccessDatabase(database: number): boolean {
    return this.user.canAccessDatabase(database) && this.scriptUser?.canAccessDatabase(database) !== false;
  }

  logIn(user: User): void {
    this.user = user;
    this.#hasLoggedIn = true;
    this.updateAuthGate();
  }

  resetUser(): void {
    const { users } = this.accounts;
    const certified = this.accounts.certificateUser(this.connection);
    this.user = certified ?? users.default;
    this.scriptUser = undefined;
    this.#hasLoggedIn = certified !== undefined || !users.requiresAuthentication;
    this.updateAuthGate();
  }

  /** Called after a change of the default user. An unauthenticated client may only send small requests. */
  updateAuthGate(): void {
    const isAuthenticated = this.#hasLoggedIn || !this.accounts.users.requiresAuthentication;
    this.setGate(NEEDS_AUTH, !isAuthenticated);
    this.decoder.trusted = isAuthenticated;
    this.connection.needsLogin = !isAuthenticated;
  }

  setGate(gate: number, isClosed: boolean): void {
    this.closedGates = isClosed ? this.closedGates | gate : this.closedGates & ~gate;
  }

  /** A change of a watched key removes the client's watches, and leaves only `isDirty`. */
  get isWatching(): boolean {
    return this.watchedCount > 0 || this.isDirty;
  }

  get followsRedirects(): boolean {
    return (this.closedGates & REDIRECT_GATES) !== 0;
  }

  set followsRedirects(value: boolean) {
    this.setGate(REDIRECT_GATES | NEEDS_SCRIPT_FLAGS, value);
  }

  get kind(): ClientKind {
    if (this.isMaster) return "master";
    if (this.isReplica) return "replica";
    return this.#subscriptions === undefined ? "normal" : "pubsub";
  }

  /** True if the client counts towards `maxmemory-clients`. Replicas and the master have their own limits. */
  get isMemoryCounted(): boolean {
    return !this.isMaster && !this.isReplica;
  }

  get isEvictable(): boolean {
    return !this.isNoEvict && this.isMemoryCounted;
  }

  get subscriptions(): ClientSubscriptions | undefined {
    return this.#subscriptions;
  }

  set subscriptions(all: ClientSubscriptions | undefined) {
    this.#subscriptions = all;
    this.setGate(NEEDS_UNSUBSCRIBED, all !== undefined);
  }

  get queuedCount(): number {
    return this.transaction?.queue.count ?? -1;
  }

  get queuedBytes(): number {
    return this.transaction?.queue.capacityBytes ?? 0;
  }

  /** True while the current request is part of EXEC or of a script. */
  get isExecuting(): boolean {
    return this.isInScript || this.transaction?.isExecuting === true;
  }

  /** Records that the client may have written or read everything that is logged now. */
  recordLogOffsets({ backlog, aof }: Logs): void {
    this.backlogOffset = backlog.end;
    this.aofOffset = aof.loggedTo;
  }

  get cannotBlock(): boolean {
    return this.isMaster || this.isExecuting;
  }

  get subscriptionCount(): number {
    const all = this.#subscriptions;
    return all ? all.channel.size + all.pattern.size + all.shard.size : 0;
  }

  /** Memory of the names, watched keys, subscriptions and tracking prefixes. */
  protected get sessionBytes(): number {
    let bytes = (this.watchedCount + this.subscriptionCount) * ENTRY_BYTES + this.entryNameBytes;
    for (const prefix of this.tracking?.prefixes ?? []) bytes += ENTRY_BYTES + prefix.length;
    return bytes + this.name.length + this.libraryName.length + this.libraryVersion.length;
  }

  /** Returns true if CLIENT REPLY suppresses the reply that was just written. */
  consumeReplySuppression(): boolean {
    const mode = this.replyMode;
    if (mode === "skip") this.replyMode = "skipping"; // CLIENT REPLY SKIP has no reply either
    if (mode === "skipping") this.replyMode = "on";
    return mode !== "on";
  }
}
