// Clients that keep appending numbers to lists, through any fault, and verify afterwards that every acknowledged
// number is there, once and in order.
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { type Argument, plain, type Plain } from "../resp.ts";
import { type HostGroup, SETTLE_MS } from "./host-group.ts";

const WRITERS = 16;
/** A connection to a machine without power gets no reset, so a request must time out. */
const REQUEST_TIMEOUT_MS = 3000;
const PAUSE_MS = 5;

class Writer {
  readonly acknowledged: number[] = [];
  /** The longest time between two acknowledgements. */
  longestGapMs = 0;
  #client: Client | undefined;
  #next: { host: string; port: number } | undefined;
  #attempts = 0;

  constructor(
    private readonly group: HostGroup,
    readonly key: string,
  ) {}

  async run(isStopped: () => boolean): Promise<void> {
    let lastAtMs = performance.now();
    for (let n = 0; !isStopped(); n++) {
      if (typeof (await this.#send("RPUSH", this.key, n)) === "number") {
        this.acknowledged.push(n);
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - lastAtMs);
        lastAtMs = performance.now();
      }
      await Bun.sleep(PAUSE_MS);
    }
  }

  async findProblem(): Promise<string | undefined> {
    const read = async () => {
      const reply = await this.#send("LRANGE", this.key, 0, -1);
      return Array.isArray(reply) && reply.map(Number);
    };
    const stored = await eventually(read, SETTLE_MS, `${this.key} is readable`).finally(() =>
      this.#client?.close(),
    );
    const present = new Set(stored);
    const lost = this.acknowledged.filter((n) => !present.has(n));
    if (lost.length > 0) return `${this.key} has lost ${lost.length} writes, first ${lost[0]}`;
    if (present.size < stored.length) return `${this.key} has a write twice`;
    const ordered = new Set(this.acknowledged);
    const isInOrder = Bun.deepEquals(
      stored.filter((n) => ordered.has(n)),
      this.acknowledged,
    );
    return isInOrder ? undefined : `${this.key} has writes out of order`;
  }

  /** Follows a redirection at the next request. Returns undefined if the outcome is unknown. */
  async #send(...request: readonly Argument[]): Promise<Plain | undefined> {
    let timer: Timer | undefined;
    const timeout = new Promise<undefined>((resolve) => (timer = setTimeout(resolve, REQUEST_TIMEOUT_MS)));
    try {
      const opening = this.#client === undefined ? this.#connect() : Promise.resolve(this.#client);
      const client = await Promise.race([opening, timeout]);
      if (client === undefined) {
        void opening.then((late) => late.close()).catch(() => {});
        return;
      }
      this.#client = client;
      const reply = await Promise.race([client.reply(...request), timeout]);
      const [, host, port] = /^-MOVED \d+ (.*):(\d+)/.exec(reply?.raw.toString("latin1", 0, 100) ?? "") ?? [];
      if (host !== undefined) this.#next = { host, port: Number(port) };
      if (reply !== undefined && reply.raw[0] !== "-".charCodeAt(0)) return plain(reply.value);
    } catch {
      // The connection was refused or closed.
    } finally {
      clearTimeout(timer);
    }
    this.#client?.close();
    return (this.#client = undefined);
  }

  #connect(): Promise<Client> {
    const { hosts, port, access } = this.group;
    const target = this.#next ?? { host: hosts[this.#attempts++ % hosts.length]!.site.address, port };
    this.#next = undefined;
    return Client.open(target.port, { ...access, host: target.host });
  }
}

export class CheckedWrites {
  readonly #writers: Writer[];
  readonly #runs: Promise<void>[];
  #isStopped = false;

  constructor(private readonly group: HostGroup) {
    this.#writers = Array.from({ length: WRITERS }, (_, i) => new Writer(group, `list:${i}`));
    this.#runs = this.#writers.map((writer) => writer.run(() => this.#isStopped));
  }

  get count(): number {
    return this.#writers.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  }

  /** Returns the longest time that a key was not writable since the previous call. */
  takeLongestGapMs(): number {
    const longestMs = Math.max(...this.#writers.map(({ longestGapMs }) => longestGapMs));
    for (const writer of this.#writers) writer.longestGapMs = 0;
    return longestMs;
  }

  /** Waits until every client has had further writes acknowledged. */
  async untilProgress(): Promise<void> {
    const before = this.#writers.map(({ acknowledged }) => acknowledged.length);
    const hasProgressed = (): boolean =>
      this.#writers.every((each, i) => each.acknowledged.length > before[i]! + 10);
    await eventually(hasProgressed, SETTLE_MS, "progress").catch(() => {
      throw new Error(`a client cannot write:\n${this.group.logs()}`);
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#runs);
  }

  /** Stops the clients, and returns a description of each list that is wrong. */
  async verify(): Promise<string[]> {
    await this.stop();
    const problems = await Promise.all(this.#writers.map((writer) => writer.findProblem()));
    return problems.filter((problem) => problem !== undefined);
  }
}
