// A client of `ListedShards` that runs one request at a time, for `command()` and the dashboard's console.
import { joinBytes } from "../../base/copies.ts";
import type { Row } from "../../commands/table.ts";
import { ProxyClient } from "../connection/client.ts";
import { ShardRouter, type ShardView } from "../sharded/router.ts";
import { ShardedSession } from "../sharded/session.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import { NO_SCRIPTS } from "../upstream/script-cache.ts";
import type { ListedShards } from "./listed-shards.ts";
import { InnerSocket } from "./socket.ts";

export class InnerRouter extends ShardRouter {
  /** The caller loads its own scripts, as on a server. */
  override observeScripts(): readonly string[] {
    return NO_SCRIPTS;
  }

  /** No request waits behind another on the links of these clients. */
  override forwardDedicated(partition: number): void {
    this.forward(partition, this.client.replies.reserve());
  }
}

class InnerSession extends ShardedSession {
  /** The proxy refuses a command such as CLUSTERSCAN, whose "key" selects one node. */
  override handle(row: Row): void {
    const { router } = this;
    if (!row.command.keys?.length || router.pool.commands.routes.of[row.id]!.type !== "refused")
      return super.handle(row);
    router.updateLinks(row);
    router.forward(router.partitionOfKeys(row.id), this.client.replies.reserve());
  }
}

class Topology {
  #view: ShardView | undefined;

  constructor(private readonly set: ListedShards) {}

  get view(): ShardView {
    const { set } = this;
    return this.#view?.revision === set.revision
      ? this.#view
      : (this.#view = { set, revision: set.revision });
  }

  untilListed(): undefined {}
}

export class InnerClient extends ProxyClient {
  declare readonly session: InnerSession;
  #pieces: Uint8Array[] = [];
  #sizeBytes = 0;
  #settle: PromiseWithResolvers<Uint8Array> | undefined;

  /** @param maxReplyBytes a longer reply is cut off, and closes this client */
  constructor(
    set: ListedShards,
    profile: ConnectionProfile,
    createRouter: (...parts: ConstructorParameters<typeof InnerRouter>) => InnerRouter,
    private readonly maxReplyBytes = Infinity,
  ) {
    const { pool } = set;
    const connection = new InnerSocket();
    super(
      { id: 0, connection, profile },
      pool,
      (client) => new InnerSession(createRouter(client, pool, new Topology(set)), pool),
    );
    connection.onClosed = () =>
      this.#settle?.reject(new Error("the connection was lost; the command may have been executed"));
  }

  /**
   * Resolves to the encoded reply. Rejects with an Error if this client closes first. Calls must not overlap.
   * @param slot sends the request unchanged to this slot's owner, even if the pool does not know the command
   */
  run(request: Uint8Array, slot?: number): Promise<Uint8Array> {
    const { promise } = (this.#settle = Promise.withResolvers());
    if (slot === undefined) this.received(request);
    else {
      const { router } = this.session;
      router.links = router.set.linksOf((router.profile = this.profile), this.id);
      router.sendOn(router.links.writes, slot, this.replies.reserve(), request);
    }
    return promise;
  }

  override send(bytes: Uint8Array, from: number, to: number): void {
    if (this.isDisconnected) return;
    const end = Math.min(to, from + this.maxReplyBytes - this.#sizeBytes);
    this.#pieces.push(bytes.slice(from, end));
    this.#sizeBytes += end - from;
    if (end === to) return;
    this.#deliver();
    this.close();
  }

  override onReplyComplete(): void {
    super.onReplyComplete();
    this.#deliver();
  }

  #deliver(): void {
    this.#settle?.resolve(this.#pieces.length === 1 ? this.#pieces[0]! : joinBytes(this.#pieces));
    this.#settle = undefined;
    this.#pieces = [];
    this.#sizeBytes = 0;
  }
}
