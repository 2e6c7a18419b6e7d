// Shares one reply to INFO among the new clients of an event-loop iteration. ioredis sends INFO on every new connection,
// so thousands of these requests wait together after a restart or a failover. None of their senders can have seen
// the effect of a request that runs between them.
import { soon } from "../../io/clock.ts";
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
    if (this.#shared === undefined) soon(() => (this.#shared = undefined));
    return (this.#shared ??= bytesOf(this.info.render(requested)));
  }
}

/** INFO must show the effects of the earlier requests in its own pipeline, transaction or script. */
const isInHandshake = ({ batchStart, decoder, isExecuting, traffic }: ClientConnection): boolean =>
  traffic.commands <= MAX_HANDSHAKE_COMMANDS && decoder.start === batchStart && !isExecuting;
