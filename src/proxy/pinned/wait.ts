// Implements WAIT and WAITAOF on a pinned database. The client's writes use a shared connection, which must not
// block. The proxy therefore waits on a dedicated connection for everything that the owner has logged so far.
import { bytesOf } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { ShardLink } from "../upstream/link.ts";
import { isError, sendRequest } from "../upstream/reply-collector.ts";
import type { LinkStamp, PinnedSession } from "./session.ts";

/** Only the owner replies without an error. */
export const DBSIZE = encodeRequest(["DBSIZE"]);
const COLON = ":".charCodeAt(0);

const unconfirmed = (reply: Uint8Array): Uint8Array =>
  bytesOf(reply[0] === COLON ? ":0\r\n" : "*2\r\n:0\r\n:0\r\n");

/** The connections that carried the writes since the previous WAIT or, without new writes, the writes before it. */
export class WriteOrigins {
  #stamps: LinkStamp[] = [];
  #isReported = false;

  constructor(private readonly session: PinnedSession) {}

  record(link: ShardLink): void {
    if (this.#isReported) this.#stamps = [];
    this.#isReported = false;
    // One outdated stamp decides the reply, so the list stops growing there.
    for (const stamp of this.#stamps) if (stamp.link === link || !this.session.isCurrent(stamp)) return;
    this.#stamps.push(this.session.stamp());
  }

  get areCurrent(): boolean {
    return this.#stamps.every((stamp) => this.session.isCurrent(stamp));
  }

  /** Returns the owner's reply to WAIT or WAITAOF, with counts of 0 if the owner may lack a write. */
  report(reply: Uint8Array): Uint8Array {
    if (isError(reply)) return reply;
    this.#isReported = true;
    return this.areCurrent ? reply : unconfirmed(reply);
  }

  /** Like `report`, but also detects a lost connection or a move that the proxy has not noticed yet. */
  async verify(reply: Uint8Array): Promise<Uint8Array> {
    if (isError(reply) || !this.areCurrent) return this.report(reply);
    const probes = await Promise.all(this.#stamps.map(({ link }) => sendRequest(link, DBSIZE)));
    if (probes.some(isError)) this.#stamps = [{ ...this.#stamps[0]!, connection: -1 }];
    return this.report(reply);
  }
}
