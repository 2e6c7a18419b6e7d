// A source gives its MIGRATE connections to other slotmesh nodes a name, so that the target can fence them
// (duplicate-deletions.ts). HELLO sets a name without any permission.
import type { NodeId } from "../../../cluster/bus/message.ts";
import type { MigrateRequest } from "../../../commands/migration.ts";
import { after } from "../../../io/clock.ts";
import { randomHex } from "../../../io/random.ts";
import type { Connection } from "../../../io/sockets.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { CANNOT_READ_FROM_TARGET, ReplyError } from "../../../resp/errors.ts";
import { ReplyReader } from "../../../resp/reply-reader.ts";
import { targetError } from "./transfer.ts";

const PREFIX = "slotmesh-migrate-";

/** Returns the node that has given a connection this name, or undefined for any other name. */
export const sourceNamedIn = (name: string): NodeId | undefined =>
  name.startsWith(PREFIX) ? name.slice(PREFIX.length).split("-")[0] : undefined;

export class LinkNames {
  readonly #names = new Map<Connection, string>();

  /** The names of the connections that this node has not closed. */
  get open(): string[] {
    this.#forgetClosed();
    return [...this.#names.values()];
  }

  /**
   * Resolves when the target has replied, so that no RESTORE is sent on a connection that the target cannot
   * recognize. If the login fails, the transfer repeats it and reports the error. Rejects with a ReplyError.
   */
  assign(connection: Connection, source: NodeId, { auth, timeoutMs }: MigrateRequest): Promise<Connection> {
    if (connection.isClosed) return Promise.resolve(connection);
    const name = `${PREFIX}${source}-${randomHex(8)}`;
    this.#forgetClosed();
    this.#names.set(connection, name);
    const requests = [...(auth === undefined ? [] : [["AUTH", ...auth]]), ["HELLO", 2, "SETNAME", name]];
    const { promise, resolve, reject } = Promise.withResolvers<Connection>();
    const reader = new ReplyReader();
    let [replyCount, error] = [0, CANNOT_READ_FROM_TARGET];
    const fail = (): void => {
      timer.stop();
      connection.close();
      reject(error);
    };
    const timer = after(timeoutMs, fail);
    const received = (chunk: Uint8Array): void => {
      reader.feed(chunk);
      try {
        for (let reply; (reply = reader.next()) !== undefined; replyCount++)
          if (reply instanceof ReplyError && replyCount === 0) error = targetError(reply.message);
      } catch {
        return fail(); // not RESP
      }
      if (replyCount < requests.length) return;
      timer.stop();
      resolve(connection);
    };
    connection.handler = { received, closed: fail };
    for (const request of requests) connection.send(encodeRequest(request));
    return promise;
  }

  stop(): void {
    for (const connection of this.#names.keys()) connection.close();
  }

  #forgetClosed(): void {
    for (const connection of this.#names.keys()) if (connection.isClosed) this.#names.delete(connection);
  }
}
