// One connection of `command()`.
import { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import { processMs, Sequence } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { COMMAND_CLIENT_NAME, isTakeoverNotice } from "./takeover-notice.ts";

const CONNECT_TIMEOUT_MS = 2000;
/** Much shorter than the time for which a stopping server still accepts input. */
const PROBE_INTERVAL_MS = 2;

const ERROR = "-".charCodeAt(0);

const noReply = (): undefined => undefined;

export class ServerLink {
  #hasNotice = false;
  #isAtEof = false;
  #probedAtMs = 0;
  #latest: Promise<unknown> = Promise.resolve();
  #database = 0;
  /** The requests that wait for the reply to a SELECT. If it fails, they must not run in the previous database. */
  readonly #queue = new Sequence();
  #queuedCount = 0;

  private constructor(private readonly link: CommandLink) {
    link.onPush = () => this.#onNotice();
  }

  /** The connection does not keep the process alive. */
  static async open(target: Target): Promise<ServerLink> {
    const link = await CommandLink.open(target, CONNECT_TIMEOUT_MS);
    link.unref();
    const opened = new ServerLink(link);
    await link.askRaw("HELLO", 2, "SETNAME", COMMAND_CLIENT_NAME); // a renamed HELLO only costs the notice
    return opened;
  }

  /**
   * Resolves to the reply, or to undefined if the request has certainly not run. The calls of one link settle in their
   * order.
   * @param database undefined if any will do
   */
  send(database: number | undefined, request: Uint8Array): Promise<Uint8Array | undefined> {
    if (database === this.#database && this.#queuedCount === 0) return this.#sendNow(request);
    this.#queuedCount++;
    const sent = this.#queue.run(() =>
      this.#selectAndSend(database, request).finally(() => this.#queuedCount--),
    );
    return sent.then(({ reply }) => reply);
  }

  /** Resolves once the request is sent. If SELECT fails, its result stands for that of the request. */
  async #selectAndSend(
    database: number | undefined,
    request: Uint8Array,
  ): Promise<{ reply: Promise<Uint8Array | undefined> }> {
    if (database !== undefined && database !== this.#database) {
      const reply = this.#sendNow(encodeRequest(["SELECT", database]));
      if (((await reply)?.[0] ?? ERROR) === ERROR) return { reply };
      this.#database = database;
    }
    return { reply: this.#sendNow(request) };
  }

  #sendNow(request: Uint8Array): Promise<Uint8Array | undefined> {
    // A busy application notices late that the server has closed. A failed write would discard the unread replies.
    const nowMs = processMs();
    if (this.link.isClosed || nowMs - this.#probedAtMs >= PROBE_INTERVAL_MS) {
      this.#probedAtMs = nowMs;
      this.#isAtEof ||= this.link.probeEof();
    }
    if (this.#isAtEof) return this.#latest.then(noReply, noReply);
    return (this.#latest = this.#exchange(request));
  }

  async #exchange(request: Uint8Array): Promise<Uint8Array | undefined> {
    try {
      const reply = await this.link.askEncoded(request);
      if (!isTakeoverNotice(reply)) return reply;
      this.#onNotice();
    } catch (cause) {
      if (!this.#hasNotice)
        throw new Error("the connection closed before the server replied, so the command may have run", {
          cause,
        });
    }
    return undefined;
  }

  close(): void {
    this.link.close();
  }

  #onNotice(): void {
    this.#hasNotice = true;
    this.link.close();
  }
}
