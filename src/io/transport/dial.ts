// Connects to a host name, or from a source address. The runtimes cannot do that themselves: Bun keeps a name's
// addresses for 30 seconds and ignores the source address for a name, and node:net fails if the families differ.
import { resolveForConnect } from "../dns.ts";
import { codeOf } from "../reason.ts";
import { startTimeout } from "../time/real-time.ts";
import type { Attempt, SocketEvents, SourceAddress } from "./transport.ts";

/** The next address of a name is tried after this time, while the earlier attempts continue (RFC 8305). */
const ATTEMPT_DELAY_MS = 250;
/** The errors with which the runtimes report a failed bind(2). */
const BIND_ERRORS: ReadonlySet<string> = new Set(["EADDRNOTAVAIL", "EADDRINUSE", "EACCES", "EINVAL"]);

type Connect<T> = (ip: string, events: SocketEvents<T>, localAddress?: string) => Attempt;

export const isHostName = (host: string): boolean => !/^[\d.]*$|:/.test(host);
const isLoopback = (ip: string): boolean => ip.startsWith("127.") || ip === "::1";
const canReach = (from: string, to: string): boolean =>
  from.includes(":") === to.includes(":") && (isLoopback(to) || !isLoopback(from));
const addressesOf = async (host: string): Promise<readonly string[]> =>
  isHostName(host) ? await resolveForConnect(host) : [host];

/** Tries the addresses of a host. Only the first socket that connects gets an `open` event. */
export class Dial<T> implements Attempt {
  readonly ended: Promise<void>;
  readonly #attempts: Attempt[] = [];
  #isOver = false;

  constructor(
    host: string,
    private readonly source: SourceAddress | undefined,
    private readonly events: SocketEvents<T>,
    private readonly connect: Connect<T>,
  ) {
    this.ended = this.#run(host).finally(() => this.abandon());
  }

  abandon(): void {
    this.#isOver = true;
    for (const attempt of this.#attempts.splice(0)) attempt.abandon();
  }

  async #run(host: string): Promise<void> {
    const sources = this.source === undefined ? [] : await addressesOf(this.source.host).catch(() => []);
    const routes = (await addressesOf(host))
      .map((ip) => ({ ip, from: sources.find((each) => canReach(each, ip)) }))
      .toSorted((a, b) => Number(a.from === undefined) - Number(b.from === undefined));
    const results: Promise<void>[] = [];
    for (const { ip, from } of routes) {
      if (results.length > 0) await untilNextAttempt(results);
      if (this.#isOver) break;
      results.push(this.#connectFrom(from, ip));
    }
    await Promise.any(results).catch(({ errors }: AggregateError) => {
      const refusal: unknown = errors.find((error) => codeOf(error) === "ECONNREFUSED");
      throw refusal ?? errors[0] ?? new Error("the connection attempt was aborted");
    });
  }

  /** As in Redis, the system chooses the source address if the configured one is unusable. */
  async #connectFrom(from: string | undefined, ip: string): Promise<void> {
    try {
      if (from !== undefined) return await this.#attempt(ip, from);
    } catch (error) {
      if (this.#isOver || !BIND_ERRORS.has(codeOf(error))) throw error;
    }
    await this.#attempt(ip);
    this.source?.onUnusable(ip);
  }

  #attempt(ip: string, from?: string): Promise<void> {
    const open: SocketEvents<T>["open"] = (socket) => {
      if (this.#isOver) return socket.terminate();
      this.#isOver = true;
      this.events.open(socket);
    };
    const attempt = this.connect(ip, { ...this.events, open }, from);
    this.#attempts.push(attempt);
    return attempt.ended;
  }
}

/** Resolves when an attempt has succeeded, or the latest one has failed or is slow. */
function untilNextAttempt(results: readonly Promise<void>[]): Promise<void> {
  return new Promise((resolve) => {
    const delay = startTimeout(resolve, ATTEMPT_DELAY_MS);
    const proceed = (): void => {
      delay.cancel();
      resolve();
    };
    Promise.race([Promise.any(results), results.at(-1)]).then(proceed, proceed);
  });
}
