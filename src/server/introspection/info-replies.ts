// Shares one reply to INFO among the new clients of an event-loop iteration. ioredis sends INFO on every new connection,
// so thousands of these requests wait together after a restart or a failover. The reply expires when the process writes
// any output, so no client can have seen a newer state.
import { soon } from "../../io/clock.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Info } from "./info.ts";

/** The most commands that a client library sends before INFO, such as HELLO, SELECT and CLIENT SETINFO. */
const MAX_HANDSHAKE_COMMANDS = 8;

export class InfoReplies {
  #shared: Uint8Array | undefined;

  constructor(
    private readonly info: Info,
    private readonly load: { readonly hasManyClients: boolean },
  ) {}

  /** @param requested lower-case section names; empty selects the default sections */
  get(requested: ReadonlySet<string>, client: ClientConnection): Uint8Array {
    if (requested.size > 0 || !this.load.hasManyClients || !isInHandshake(client))
      return bytesOf(this.info.render(requested));
    return this.#shared ?? this.#share(bytesOf(this.info.render(requested)));
  }

  #share(reply: Uint8Array): Uint8Array {
    const expire = (): void => {
      this.#shared = undefined;
      removeHook();
    };
    const removeHook = writeBatch.beforeWrite(expire);
    soon(expire);
    return (this.#shared = reply);
  }
}

/** INFO must show the effects of the earlier requests in its own pipeline, transaction or script. */
const isInHandshake = ({ batchStart, decoder, isExecuting, traffic }: ClientConnection): boolean =>
  traffic.commands <= MAX_HANDSHAKE_COMMANDS && decoder.start === batchStart && !isExecuting;
