// Implements WAIT and WAITAOF on a pinned database. The client's writes use a shared connection, which must not
// block. The proxy therefore waits on the client's own connection for everything that the owner has logged so far.
// That count is valid only if the owner has the client's writes.
import { bytesOf } from "../../base/byte-text.ts";
import { MAX_TERMS, TERMS_ATTRIBUTE } from "../../resp/bound-connection.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { ShardLink } from "../upstream/link.ts";
import { bulksOf, isError, ReplyCollector, type ReplyReceiver } from "../upstream/reply-collector.ts";
import type { Owner } from "./owner.ts";

const COLON = ":".charCodeAt(0);
const GET_TERMS = encodeRequest(["CLIENT", "SETINFO", TERMS_ATTRIBUTE, "get"]);

const unconfirmed = (reply: Uint8Array): Uint8Array =>
  bytesOf(reply[0] === COLON ? ":0\r\n" : "*2\r\n:0\r\n:0\r\n");

/** A connection that carries writes, until it closes or the database changes its owner. */
export interface Origin {
  readonly link: ShardLink;
  readonly connection: number;
  readonly database: Owner["database"];
  readonly movedAtMs: number;
  /** The node's term before the first write. Undefined until the node has replied. */
  term: string | undefined;
}

interface WaitingSession {
  readonly owner: Owner;
  readonly queue: { submitOwn(bytes: Uint8Array, receiver: ReplyReceiver): void };
}

const originsByLink = new WeakMap<ShardLink, Origin>();

const isCurrent = ({ link, connection, database, movedAtMs }: Origin, owner: Owner): boolean =>
  connection === link.nextConnection && database === owner.database && movedAtMs === database.movedAtMs;

/** Call before a write is sent on the link. */
export function originOf(link: ShardLink, owner: Owner): Origin {
  const known = originsByLink.get(link);
  if (known !== undefined && isCurrent(known, owner)) return known;
  const { database } = owner;
  const { movedAtMs } = database;
  const origin: Origin = { link, connection: link.nextConnection, database, movedAtMs, term: undefined };
  originsByLink.set(link, origin);
  const receiver = new ReplyCollector((reply) => {
    [origin.term] = bulksOf(reply, 1);
    if (isError(reply)) originsByLink.delete(link);
  });
  link.send(receiver, GET_TERMS);
  return origin;
}

/** The origins of a client's writes since its previous WAIT or, without new writes, of the writes before it. */
export class WriteOrigins {
  #origins: Origin[] = [];
  #isReported = false;

  record(origin: Origin): void {
    if (this.#isReported) this.#origins = [];
    this.#isReported = false;
    if (this.#origins.at(-1) === origin || this.#origins.length > MAX_TERMS) return;
    const others = this.#origins.filter((known) => (known.term ?? known) !== (origin.term ?? origin));
    this.#origins = [...others, origin];
  }

  /** Returns the owner's reply to WAIT or WAITAOF, with counts of 0 unless each origin is safe. */
  #report(reply: Uint8Array, isSafe: (origin: Origin) => boolean): Uint8Array {
    if (isError(reply)) return reply;
    this.#isReported = true;
    if (this.#origins.length <= MAX_TERMS && this.#origins.every(isSafe)) return reply;
    // The database may have left and returned without a change in the proxy's slot map.
    for (const { link } of this.#origins) originsByLink.delete(link);
    return unconfirmed(reply);
  }

  /** Call before a transaction with WAIT is sent on the link. Returns the correction of that WAIT's reply. */
  verifyInTransaction(owner: Owner, link: ShardLink): (reply: Uint8Array) => Uint8Array {
    let terms: readonly string[] = [];
    link.send(new ReplyCollector((reply) => (terms = bulksOf(reply))), GET_TERMS);
    return (reply) => this.#report(reply, (origin) => hasWrites(origin, owner, terms));
  }

  /** Corrects the reply to WAIT or WAITAOF. Also detects a change that the proxy has not noticed yet. */
  async verify({ owner, queue }: WaitingSession, reply: Uint8Array): Promise<Uint8Array> {
    const terms =
      this.#origins.length === 0
        ? []
        : bulksOf(await new Promise((resolve) => queue.submitOwn(GET_TERMS, new ReplyCollector(resolve))));
    return this.#report(reply, (origin) => hasWrites(origin, owner, terms));
  }
}

/** @param terms the terms whose writes the owner has */
const hasWrites = (origin: Origin, owner: Owner, terms: readonly string[]): boolean =>
  origin.term === undefined ? isCurrent(origin, owner) : terms.includes(origin.term);
