// Clients (WAIT, WAITAOF, WAITBUCKET) and internal callers that wait for replicas, for an fsync or for the bucket.
import type { Client } from "../../commands/client.ts";
import { after, soon } from "../../io/clock.ts";
import { WAITAOF_WITHOUT_FILE, WAITBUCKET_WITHOUT_BUCKET } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { NodeRole } from "../base/role.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { Config } from "../../config/config.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Changes } from "../writes/changes.ts";
import type { ReplicationMaster } from "./master.ts";

interface AckWaitersParts {
  readonly aof: NodeAof;
  readonly backlog: Backlog;
  readonly blockedClients: BlockedClients;
  readonly changes: Changes;
  readonly clients: Clients;
  readonly config: Config;
  readonly master: ReplicationMaster;
  readonly role: NodeRole;
}

interface Waiter<Args extends unknown[]> {
  readonly isDone: () => boolean;
  readonly notify: (...args: Args) => void;
}

export class AckWaiters {
  readonly #clients = new Map<ClientConnection, Waiter<[reply: Reply]>>();
  readonly #watchers = new Set<Waiter<[]>>();
  #isGetAckScheduled = false;

  constructor(private readonly parts: AckWaitersParts) {
    parts.master.progressed.on(() => this.check());
  }

  /** Releases the waiters whose condition has become true. */
  check(): void {
    for (const [client, { isDone, notify }] of this.#clients)
      if (isDone()) this.parts.blockedClients.unblockWithReply(client, notify);
    for (const watcher of this.#watchers) if (watcher.isDone()) watcher.notify();
  }

  /**
   * Returns a function that is true once the AOF, if there is one, durably has everything logged so far.
   * @param isForced false to wait only with `appendfsync always`
   */
  syncAof(isForced: boolean): () => boolean {
    const { aof, changes, config } = this.parts;
    const isAlways = config.text("appendfsync") === "always";
    if (!isAlways && !isForced) return () => true;
    changes.flush();
    const isSynced = aof.writer.requestSync();
    return () => (aof.state === "on" ? isSynced() : !aof.lacksBase);
  }

  delayReply(client: Client): void {
    this.parts.clients.requireCommitFor(connectionOf(client));
  }

  /** Returns a function that is true once everything logged so far is committed. It is false on a replica. */
  requestCommit(): () => boolean {
    const { backlog, changes, master, role } = this.parts;
    changes.flush();
    const offset = backlog.end;
    return () => !role.isReplica && master.acks.isCommitted(offset);
  }

  /**
   * Calls `run` when `isOnDisk` is true and all online replicas have everything logged so far, or on timeout;
   * never inside the current batch. Its argument is true if `isOnDisk` is, and the in-sync list has that much.
   */
  whenAcknowledged(withinMs: number, isOnDisk: () => boolean, run: (isAcknowledged: boolean) => void): void {
    const { backlog, changes, master } = this.parts;
    changes.flush();
    const offset = backlog.end;
    const isAcknowledged = (): boolean => master.acks.isAcknowledged(offset) && isOnDisk();
    const isDone = (): boolean => master.countLagging(offset) === 0 && isAcknowledged();
    const notify = (): void => run(isAcknowledged());
    const stop = this.watch(isDone, () => {
      timer.stop();
      notify();
    });
    const timer = after(withinMs, () => {
      if (stop()) notify();
    });
    if (!isDone()) this.scheduleGetAck();
  }

  /**
   * Calls `run` once when `isDone` becomes true, never inside the current batch. Returns a function that
   * cancels the wait, and that returns false if it was too late.
   */
  watch(isDone: () => boolean, run: () => void): () => boolean {
    const watcher = {
      isDone,
      notify: () => {
        if (this.#watchers.delete(watcher)) soon(run);
      },
    };
    this.#watchers.add(watcher);
    if (isDone()) watcher.notify();
    return () => this.#watchers.delete(watcher);
  }

  wait(caller: Client, count: number, timeoutMs: number, reply: Reply): void {
    const client = connectionOf(caller);
    const offset = client.offsetBeforeRequest(this.parts.backlog.end);
    const replicas = (): number => this.parts.master.countOnline((link) => link.ackOffset >= offset);
    this.#block(client, timeoutMs, reply, {
      isDone: () => replicas() >= count,
      notify: (out) => out.integer(replicas()),
    });
  }

  waitForAof(caller: Client, local: boolean, count: number, timeoutMs: number, reply: Reply): void {
    const { aof, backlog, config, master } = this.parts;
    const client = connectionOf(caller);
    const offset = client.offsetBeforeRequest(backlog.end);
    const loggedTo = client.offsetBeforeRequest(aof.loggedTo, client.aofOffset);
    const lacksAof = (): boolean => local && !config.flag("appendonly");
    const isSynced = (): boolean => aof.syncedTo >= loggedTo;
    const replicas = (): number => master.countOnline((link) => link.syncedOffset >= offset);
    this.#block(client, timeoutMs, reply, {
      isDone: () => lacksAof() || ((!local || isSynced()) && replicas() >= count),
      notify: (out) => {
        if (lacksAof()) throw WAITAOF_WITHOUT_FILE;
        out.array(2);
        out.integer(isSynced() ? 1 : 0);
        out.integer(replicas());
      },
    });
  }

  waitForBucket(caller: Client, timeoutMs: number, reply: Reply): void {
    const isShipped = this.parts.aof.bucket?.requestSync();
    if (isShipped === undefined) throw WAITBUCKET_WITHOUT_BUCKET;
    const notify = (out: Reply): void => out.integer(isShipped() ? 1 : 0);
    this.#block(connectionOf(caller), timeoutMs, reply, { isDone: isShipped, notify });
  }

  #block(client: ClientConnection, timeoutMs: number, reply: Reply, waiter: Waiter<[Reply]>): void {
    if (waiter.isDone() || client.cannotBlock) return waiter.notify(reply);
    this.#clients.set(client, waiter);
    this.parts.blockedClients.block(client, timeoutMs, {
      on: "acks",
      timedOut: waiter.notify,
      ended: () => this.#clients.delete(client),
    });
    this.scheduleGetAck();
  }

  /**
   * Sends one GETACK for all new waiters, after the current batch. The offset that a client waits for must
   * end before the GETACK, as the offset in a replica's ACK does.
   */
  scheduleGetAck(): void {
    if (this.#isGetAckScheduled) return;
    this.#isGetAckScheduled = true;
    soon(() => {
      this.#isGetAckScheduled = false;
      this.parts.master.requestAcks();
    });
  }
}
