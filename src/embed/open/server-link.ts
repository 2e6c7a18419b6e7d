// One connection of `command()`.
import { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import { processMs } from "../../io/clock.ts";
import { COMMAND_CLIENT_NAME, isHandoverNotice } from "./handover.ts";

const CONNECT_TIMEOUT_MS = 2000;
/** Much shorter than the time for which a stopping server still accepts input. */
const PROBE_INTERVAL_MS = 2;

const noReply = (): undefined => undefined;

export class ServerLink {
  #hasNotice = false;
  #isAtEof = false;
  #probedAtMs = 0;
  #latest: Promise<unknown> = Promise.resolve();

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
   */
  send(request: Uint8Array): Promise<Uint8Array | undefined> {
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
      if (!isHandoverNotice(reply)) return reply;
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
