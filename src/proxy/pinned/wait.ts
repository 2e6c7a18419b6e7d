// Implements WAIT and WAITAOF on a pinned database. The client's writes use a shared connection, which must not
// block. The proxy therefore waits on the client's own connection for everything that the owner has logged so far.
import { bytesOf } from "../../resp/byte-text.ts";
import type { ShardLink } from "../upstream/link.ts";
import { isError } from "../upstream/reply-collector.ts";
import { OWNER_PROBE, runOn } from "./own-requests.ts";
import type { Owner } from "./owner.ts";

const COLON = ":".charCodeAt(0);

const unconfirmed = (reply: Uint8Array): Uint8Array =>
  bytesOf(reply[0] === COLON ? ":0\r\n" : "*2\r\n:0\r\n:0\r\n");

/** A connection that has carried a write. If the connection or the term ends, the write may be lost. */
interface Origin {
  readonly link: ShardLink;
  readonly connection: number;
  readonly term: Owner["term"];
}

const isCurrent = ({ link, connection, term }: Origin, owner: Owner): boolean =>
  term === owner.term && connection === link.nextConnection;

/** The origins of a client's writes since its previous WAIT or, without new writes, of the writes before it. */
export class WriteOrigins {
  #origins: Origin[] = [];
  #isReported = false;

  record(owner: Owner, link: ShardLink): void {
    if (this.#isReported) this.#origins = [];
    this.#isReported = false;
    for (const origin of this.#origins) {
      if (!isCurrent(origin, owner)) return this.#markLost();
      if (origin.link === link) return;
    }
    this.#origins.push({ link, connection: link.connectionCount, term: owner.term });
  }

  /** One outdated origin decides the reply. */
  #markLost(): void {
    const first = this.#origins[0]!;
    if (first.connection >= 0) this.#origins = [{ ...first, connection: -1 }];
  }

  #areCurrent(owner: Owner): boolean {
    return this.#origins.every((origin) => isCurrent(origin, owner));
  }

  /** Returns the owner's reply to WAIT or WAITAOF, with counts of 0 if the owner may lack a write. */
  report(owner: Owner, reply: Uint8Array): Uint8Array {
    if (isError(reply)) return reply;
    this.#isReported = true;
    return this.#areCurrent(owner) ? reply : unconfirmed(reply);
  }

  /** Like `report`, but also detects a lost connection or a move that the proxy has not noticed yet. */
  async verify(owner: Owner, reply: Uint8Array): Promise<Uint8Array> {
    if (!isError(reply) && this.#areCurrent(owner))
      await Promise.all(this.#origins.map(({ link }) => runOn(link, OWNER_PROBE))).catch(() =>
        this.#markLost(),
      );
    return this.report(owner, reply);
  }
}
