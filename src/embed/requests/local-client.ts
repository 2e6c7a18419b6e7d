// Runs a request on an embedded node through a client without a socket. The client has all permissions and lasts
// for one request, so TLS, users and `maxclients` do not matter, and no connection state remains.
import { useDatabase } from "../../commands/connection/session.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import { unconnected } from "../../io/sockets.ts";
import { scheduleMicrotask } from "../../io/time/tasks.ts";
import { ReplyReader } from "../../resp/reply-reader.ts";
import type { ClientConnection } from "../../server/connections/client.ts";
import type { EmbeddedNode } from "../nodes/node.ts";

/** What ASKING, READONLY and the proxy's handshake would set. */
export type ClientFlags = Partial<Pick<ClientConnection, "asking" | "readsReplica" | "sharding">>;

export interface Exchange {
  /** The encoded reply. Rejects with an Error if the node stops or disconnects the client first. */
  readonly reply: Promise<Uint8Array>;
  /** True if the request could not finish at once, for example because of CLIENT PAUSE or `slowOn`. */
  readonly isWaiting: boolean;
}

/**
 * Runs an encoded request now. Throws an Error if the node is stopped or paused, and the ReplyError of SELECT if the
 * node lacks the database.
 */
export function exchange(
  node: EmbeddedNode,
  request: Uint8Array,
  database: number,
  flags: ClientFlags = {},
  ignoresFaults = false,
): Exchange {
  const { clients, domain, layers } = node.responsive;
  useDatabase(database, layers.base.databaseScope, layers.base.keys);
  let isWaiting = false;
  const reply = new Promise<Uint8Array>((resolve, reject) => {
    const reader = new ReplyReader();
    let isAnswered = false;
    const onOutput = (bytes: Uint8Array): void => {
      reader.feed(bytes);
      const encoded = reader.nextEncoded();
      if (encoded === undefined) return;
      isAnswered = true;
      resolve(encoded);
      scheduleMicrotask(() => domain.run(() => connection.close(), undefined, undefined));
    };
    const onClose = (): void => {
      if (!isAnswered)
        reject(new Error(`the node on port ${node.port} stopped or closed the connection before it replied`));
    };
    const connection = domain.within(() => unconnected(onOutput, onClose, "127.0.0.1"));
    const run = (): void => {
      const client = Object.assign(clients.adoptSuperuser(connection), flags, { database });
      client.recordLogOffsets(layers.connections.logs); // WAIT then covers all earlier writes
      if (ignoresFaults) layers.execution.faults.exempt.add(client);
      connection.handler = client;
      client.received(request);
      // The caller must learn now whether the request blocks.
      if (client.state.kind === "deferred") layers.execution.preparations.runAll();
      isWaiting = client.isWaiting;
    };
    domain.run(run, undefined, undefined);
    writeBatch.flush();
  });
  return { reply, isWaiting };
}
