// Sends requests to servers by address, over one CommandLink per server. A broken link is replaced at the next
// request, so the pool suits a long-running caller whose servers restart.
import type { Part } from "../resp/encode.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { type Address, addressText } from "./address.ts";
import { CommandLink } from "./command-link.ts";
import type { Target } from "./resp-client.ts";

/** Sends a request to a server. Rejects like `CommandLink.ask`, or if the connection cannot be opened. */
export type Ask = (address: Address, ...request: readonly Part[]) => Promise<ReplyValue>;

export class LinkPool {
  readonly #links = new Map<string, CommandLink>();

  /**
   * @param settings returns the credentials and the TLS context for a new connection
   * @param timeoutMs the timeout of each connection attempt and each request
   */
  constructor(
    private readonly settings: () => Omit<Target, "host" | "port">,
    private readonly timeoutMs: number,
  ) {}

  readonly ask: Ask = async (address, ...request) => await (await this.linkTo(address)).ask(...request);

  async linkTo(address: Address): Promise<CommandLink> {
    const key = addressText(address);
    const { host, port } = address;
    let link = this.#links.get(key);
    if (link?.isClosed !== false) {
      const target = { ...this.settings(), host, port, wantsNodeAddresses: true };
      link = new CommandLink(target, this.timeoutMs, this.timeoutMs);
      this.#links.set(key, link);
    }
    await link.opened;
    return link;
  }

  /** Closes the open links. A later request connects again. */
  close(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }
}
