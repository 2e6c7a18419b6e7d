// What a command handler may ask of the server around it. `server/` implements this; handlers know nothing else.
import type { LinkId } from "../cluster/bus/message.ts";
import type { Answer, ClusterRequest } from "../cluster/requests/request.ts";
import type { ClusterState } from "../cluster/state.ts";
import type { EngineCommand } from "../engine/exports.ts";
import type { Word } from "../engine/inner.ts";
import type { Keys } from "../engine/keys.ts";
import type { Rdb } from "../engine/rdb.ts";
import type { PsyncRequest } from "../replication/psync.ts";
import type { LinkState } from "../replication/replica.ts";
import type { Reply, Slice } from "../resp/reply.ts";
import type { Administration } from "./administration.ts";
import type { Blocking } from "./blocking.ts";
import type { SlotMigrations } from "./cluster/slot-migrations.ts";
import type { SlotStats } from "./cluster/slot-stats.ts";
import type { Databases } from "./databases.ts";
import type { Restores } from "./generic/dump.ts";
import type { Migration } from "./generic/migrate.ts";
import type { Functions } from "./scripting/functions.ts";
import type { Scripting } from "./scripting/scripting.ts";
import type { CommandTable } from "./table.ts";
import type { PubSub, Subscriptions } from "./subscriptions.ts";
import type { Tracked, Tracking } from "./tracking.ts";
import type { Transactions } from "./transactions/transactions.ts";

export interface Context {
  /** Unix milliseconds; stands still while a request runs. */
  readonly nowMs: number;
  /** The keyspace of the selected database. */
  readonly keys: Keys;
  /** Values as DUMP carries them, in the same database. */
  readonly rdb: Rdb;
  /** Whoever sent the request. */
  readonly client: Client;
  readonly server: Server;
  /** n changes were made; the request itself is what replicas are told, unless `propagate` says otherwise. */
  changed(count?: number): void;
  /** What replicas are told in place of the request; may be called more than once. Implies `changed(1)`. */
  propagate(...parts: readonly (string | Slice | Uint8Array)[]): void;
  /** Replicas are told the request, which has published something and changed nothing. */
  relay(): void;
  /**
   * Runs an engine command with other words than the request's, at most as many. If it changes something its reply is
   * appended, and replicas are told these words unless the engine has others for them. Throws what it refuses.
   * @param keyAt which of the words is the first key
   * @param head bytes left out at the beginning of its reply: those of an array that becomes part of a longer one
   * @returns whether it changed anything
   */
  run(command: EngineCommand, words: readonly Word[], keyAt?: number, head?: number): boolean;
  /** As `run` of a command that changes nothing: its reply is appended. */
  read(command: EngineCommand, words: readonly Word[], keyAt?: number): void;
  /**
   * What was done to a key, of the selected database unless said; `kind` is an EVENT_ constant. Keyspace notifications,
   * WATCH and client tracking learn it from here. What engine commands do they tell themselves.
   */
  notify(kind: number, key: Slice | Uint8Array, database?: number): void;
  /** The slow log and MONITOR show `(redacted)` in place of this argument. */
  redact(index: number): void;
}

/** What CLIENT KILL and CLIENT LIST call a connection. */
export type ClientKind = "normal" | "master" | "replica" | "pubsub";

/** Where a client's requests and replies are. */
export interface ClientBuffers {
  /** What came and was not decoded when its last request began, and room of its own beside that. */
  readonly inputBytes: number;
  readonly inputFreeBytes: number;
  /** Arguments of the request at hand, be it running, waiting or incomplete. */
  readonly argumentBytes: number;
  /** The buffer replies are written to, which is one for all clients. */
  readonly replyRoomBytes: number;
  /** The most this client's replies took of it at once in the last seconds, and what they take now. */
  readonly replyPeakBytes: number;
  readonly replyBytes: number;
  /** Replies the socket has not taken. */
  readonly queuedBlocks: number;
  readonly queuedBytes: number;
}

/** A connection, as handlers see it. */
export interface Client {
  readonly id: number;
  name: string;
  /** CLIENT SETINFO: the library that speaks, and its version; empty = unsaid. */
  libraryName: string;
  libraryVersion: string;
  database: number;
  protocol: 2 | 3;
  authenticated: boolean;
  /** `ip:port` of either end. */
  readonly address: string;
  readonly localAddress: string;
  /** Both ends are the path of a unix socket then, and port 0. */
  readonly cameByUnixSocket: boolean;
  readonly kind: ClientKind;
  readonly createdAtMs: number;
  readonly lastActiveAtMs: number;
  /** Row id of the last command, run or not, this request's included; -1 = none yet, or unknown. */
  readonly lastCommand: number;
  /** Its requests wait, for a pause to end or for data. */
  readonly isWaiting: boolean;
  readonly isFinishing: boolean;
  readonly buffers: ClientBuffers;
  /** What is received from it is read as it comes. */
  readonly isRead: boolean;
  /** Of the socket; -1 = the runtime does not tell. */
  readonly descriptor: number;
  /** All that this client takes, its transaction included. */
  readonly memoryBytes: number;
  /** CLIENT REPLY: `skip` mutes this very reply and then, as `skipping`, the next. */
  replyMode: "on" | "off" | "skip" | "skipping";
  /** Requests that wait for EXEC; -1 = there was no MULTI. Bytes of memory they take. */
  readonly queuedCount: number;
  readonly queuedBytes: number;
  /** A key it WATCHes has changed. */
  readonly isDirty: boolean;
  /** What runs was called by a script of its. */
  readonly isInScript: boolean;
  /** Nothing may hold it: its request is one of a transaction, or of our master's stream. */
  readonly cannotWait: boolean;
  /** CLIENT NO-EVICT. */
  isSpared: boolean;
  /** `maxmemory-clients` may close it. */
  readonly isEvictable: boolean;
  /** CLIENT NO-TOUCH: keys it uses are none the younger. */
  isTraceless: boolean;
  /** CLIENT TRACKING; undefined = off. */
  tracking: Tracked | undefined;
  /** What it is subscribed to; undefined = nothing. */
  readonly subscriptions: Subscriptions | undefined;
  /** MONITOR: it is shown every request. */
  isMonitor: boolean;
  /** READONLY was said: a replica serves this client's reads. */
  readsReplica: boolean;
  /** ASKING was said: an importing slot serves the next request. */
  asking: boolean;
  /** Told what it says by ECHO: a stream of changes may hold remarks (migration/remarks.ts). Undefined for all others. */
  readonly onRemark?: ((text: string) => void) | undefined;
  /** Closes the connection once the replies so far have gone out. */
  finish(): void;
  /** Closes the connection at once; `reason` goes to the log. */
  close(reason: string): void;
}

/** The node around the handlers. Each family adds what it needs as an interface of its own. */
export interface Server {
  readonly clusterEnabled: boolean;
  /** The keys of a request have to share a slot: the node is part of a cluster. */
  readonly bindsKeys: boolean;
  /** Databases by number from 0 on; in cluster mode all but 0 stay empty. */
  readonly databaseCount: number;
  readonly replication: Replication;
  readonly tracking: Tracking;
  readonly transactions: Transactions;
  readonly scripting: Scripting;
  readonly functions: Functions;
  readonly blocking: Blocking;
  readonly databases: Databases;
  readonly pubsub: PubSub;
  readonly migration: Migration;
  readonly slotMigrations: SlotMigrations;
  readonly restores: Restores;
  /** All commands, for COMMAND. */
  readonly table: CommandTable;
  /** Clients, configuration, counters, and the node's end. */
  readonly admin: Administration;
  /**
   * No expired key is deleted now: a replica's master says when, and what has run before sees what it saw then, be it from an
   * append-only file or from the source of slots on their way here.
   */
  readonly keepsExpired: boolean;
  /** Undefined when cluster mode is off. */
  readonly cluster: ClusterFace | undefined;
  readonly slotStats: SlotStats;
}

/** The cluster as the node sees it, and the way to change it. */
export interface ClusterFace {
  readonly state: Readonly<ClusterState>;
  /** Decides a request, and carries out what follows from it before this returns. */
  ask(request: ClusterRequest): Answer;
  /** A key of this slot has arrived from another node. A replica learns of its master's imports in this way. */
  noteImport(slot: number): void;
  /** Bytes waiting to be sent on a link of the bus. */
  queuedBytes(link: LinkId): number;
  /** Closes a link of the bus, for DEBUG CLUSTERLINK. */
  closeLink(link: LinkId): void;
  /** Messages of a type, by its number in Redis's format, are lost from now on; any other number = none are. */
  dropMessages(type: number): void;
  /** Links closed because too much waited on them. */
  readonly linksOverLimit: number;
}

/** What ROLE tells. */
export type Role =
  | {
      readonly name: "master";
      readonly offset: number;
      readonly replicas: readonly { readonly ip: string; readonly port: number; readonly offset: number }[];
    }
  | {
      readonly name: "slave";
      readonly host: string;
      readonly port: number;
      readonly state: LinkState;
      readonly offset: number;
    };

/** What a replica says of itself before it asks for the data. */
export type ReplicaFact =
  | { readonly type: "port"; readonly port: number }
  | { readonly type: "address"; readonly address: string }
  | { readonly type: "capability"; readonly name: string }
  /** It wants a copy and nothing after it. */
  | { readonly type: "copyOnly"; readonly on: boolean }
  /** It wants a copy without keys. */
  | { readonly type: "withoutKeys"; readonly on: boolean };

/** What FAILOVER asks for. */
export interface FailoverRequest {
  /** Undefined = whoever has everything first. */
  readonly target: { readonly host: string; readonly port: number } | undefined;
  /** It takes over when the time is up, whatever it lacks. */
  readonly isForced: boolean;
  /** 0 = for ever. */
  readonly timeoutMs: number;
}

/** The node as a master of replicas and as a replica itself. */
export interface Replication {
  readonly role: Role;
  /** False = it was following that master already. */
  follow(host: string, port: number): boolean;
  followNobody(): void;
  /** FAILOVER runs: nobody else may say whom this server follows. */
  readonly isFailingOver: boolean;
  /** Has a replica take this server's place as soon as it has everything. Throws a ReplyError when that cannot be. */
  failOver(request: FailoverRequest): void;
  /** Throws a ReplyError when there is none. */
  abortFailover(): void;
  /** Our master wants to change places with us. Throws a ReplyError when it is not our master. @param replId its history's */
  takeOver(replId: string): void;
  /** Whether the client is a replica of ours. */
  isReplica(client: Client): boolean;
  /** Why the client cannot be served as a replica now; undefined = it can. */
  refusal(client: Client): string | undefined;
  learn(client: Client, fact: ReplicaFact): void;
  /** Makes the client a replica. @param request undefined for SYNC, which has no words before its copy */
  attach(client: Client, request: PsyncRequest | undefined, reply: Reply): void;
  /** @param syncedOffset what it has on disk; undefined = it keeps no append-only file, or does not say */
  acknowledged(client: Client, offset: number, syncedOffset: number | undefined): void;
  /** Our master wants to know our offset; from anybody else it means nothing. */
  acknowledge(client: Client): void;
  /**
   * Tells how many replicas have all that was written so far, once they are `count` or the time is over.
   * @param timeoutMs 0 = for ever
   */
  wait(client: Client, count: number, timeoutMs: number, reply: Reply): void;
  /**
   * The same of append-only files on disk: this server's, if `local`, and those of replicas. Throws a ReplyError when
   * this server's is wanted and it keeps none.
   */
  waitForFiles(client: Client, local: boolean, count: number, timeoutMs: number, reply: Reply): void;
}
