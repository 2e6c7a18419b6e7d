// A group of connections to one server that records every byte each connection receives. The recording is
// called the transcript. Tests use it for output that arrives asynchronously: replies to blocking commands,
// Pub/Sub messages and invalidations.
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest, printable } from "../../support/resp.ts";
import type { Server } from "../../support/servers.ts";
import { sendBlocking } from "./blocking.ts";
import { withoutOtherModules } from "./modules.ts";

export type Words = readonly string[];

/** Named connections to one server. In a request, `$name` is replaced by the client ID of that connection. */
export class ClientGroup {
  /** The requests of all connections. */
  readonly requests: Words[] = [];
  readonly #ids = new Map<string, string>();
  readonly #transcriptStarts = new Map<string, number>();
  readonly #recorded: string[] = [];
  readonly #masks: (readonly [pattern: RegExp, by: string])[] = [];
  #markerCount = 0;

  private constructor(
    private readonly server: Pick<Server, "connect">,
    private readonly clients: Map<string, Client>,
  ) {}

  /**
   * Opens the connections and runs FLUSHALL.
   * @param protocols the RESP version of each connection, by connection name
   */
  static async of(
    server: Pick<Server, "connect">,
    protocols: Readonly<Record<string, 2 | 3>>,
  ): Promise<ClientGroup> {
    const group = new ClientGroup(server, new Map());
    for (const [name, protocol] of Object.entries(protocols)) await group.connect(name, protocol);
    await group.send(Object.keys(protocols)[0]!, ["FLUSHALL"]);
    return group;
  }

  /** True if the transcript includes statistics of the server. */
  get hasStatistics(): boolean {
    return this.#recorded.length > 0;
  }

  async connect(name: string, protocol: 2 | 3): Promise<void> {
    const client = await this.server.connect();
    this.#ids.set(name, String(await client.ask("CLIENT", "ID")));
    this.#transcriptStarts.set(name, client.received.length);
    if (protocol === 3) void (await client.reply("HELLO", "3"));
    this.clients.set(name, client);
  }

  /**
   * Sends requests in one write, followed by a marker PING. Waits for the marker's reply or for the
   * connection to close.
   */
  async send(name: string, ...requests: readonly Words[]): Promise<void> {
    const client = this.#client(name);
    const end = `the end ${++this.#markerCount}`;
    const words = this.#withClientIds([...requests, ["PING", end]]);
    const before = client.received.length;
    client.write(Buffer.concat(words.map((request) => encodeRequest(request))));
    const isDone = (): boolean => client.isClosed || client.received.includes(end, before);
    await eventually(isDone, "the last reply");
  }

  /**
   * Sends requests in one write and waits for one reply to each. Use it inside MULTI, where the marker PING
   * of `send` would be queued.
   */
  async exchange(name: string, ...requests: readonly Words[]): Promise<void> {
    const client = this.#client(name);
    client.discardReplies();
    void (await client.pipeline(this.#withClientIds(requests))); // the transcript has the replies
  }

  /** Sends requests, the first of which blocks, and returns once the server reports the client as blocked. */
  async block(name: string, ...requests: readonly Words[]): Promise<void> {
    const observer = await this.server.connect();
    const listed = (): Promise<string> => observer.text("CLIENT", "LIST", "ID", this.#ids.get(name)!);
    await sendBlocking(this.#client(name), this.#withClientIds(requests), listed);
    observer.close();
  }

  /**
   * Sends the first `length` bytes of a request, waits until the server has read them, runs `meanwhile`, and
   * then sends the rest.
   */
  async sendSplit(
    name: string,
    request: Words,
    length: number,
    meanwhile: () => Promise<void>,
  ): Promise<void> {
    const bytes = encodeRequest(request);
    const client = this.#client(name);
    client.write(bytes.subarray(0, length));
    const observer = await this.server.connect();
    const hasArrived = async (): Promise<boolean> =>
      !/ qbuf=0 .* argv-mem=0 /.test(await observer.text("CLIENT", "LIST", "ID", this.#ids.get(name)!));
    await eventually(hasArrived, `the server has read the first part of the request from ${name}`);
    observer.close();
    await meanwhile();
    client.write(bytes.subarray(length));
  }

  /** Waits until exactly `left` clients are blocked. */
  untilBlockedCount(left = 0): Promise<void> {
    return this.#untilInfoLine(`blocked_clients:${left}`);
  }

  /** Waits until lazy freeing has released all deleted values. */
  untilLazyFreed(): Promise<void> {
    return this.#untilInfoLine("lazyfree_pending_objects:0");
  }

  /** Sends a subscribe or unsubscribe request and waits for the confirmation. */
  async subscribe(name: string, request: Words): Promise<void> {
    const client = this.#client(name);
    const before = client.received.length;
    client.write(encodeRequest(request));
    await eventually(() => client.received.includes("subscribe", before), "the subscription is confirmed");
  }

  /** Waits until the server has closed the named connection. */
  async untilClosed(name: string): Promise<void> {
    await this.#client(name).untilClosed();
  }

  /** Adds the INFO lines that start with `prefix` to the transcript, without the text that `mask` matches. */
  async recordInfo(prefix: string, mask?: RegExp): Promise<void> {
    const observer = await this.server.connect();
    // A command has these fields only after a slow call, which a busy machine can cause.
    const info = (await observer.text("INFO", "everything")).replaceAll(/,slowlog_count=.*/g, "");
    const lines = info.split("\r\n");
    const text = lines.filter((line) => line.startsWith(prefix)).join(" ");
    this.#recorded.push(mask === undefined ? text : text.replace(mask, ""));
    observer.close();
  }

  /**
   * Sends a request on a separate connection, and adds the pattern's capture groups in the reply to the
   * transcript.
   */
  async recordMatch(request: Words, pattern: RegExp): Promise<void> {
    const observer = await this.server.connect();
    const text = await observer.text(...this.#withClientIds([request])[0]!);
    this.#recorded.push(pattern.exec(text)?.slice(1).join(" ") ?? "nothing");
    observer.close();
  }

  /** Waits until a TTL of `lifeMs` has elapsed on the server's clock, without accessing any key. */
  async untilElapsed(lifeMs: number): Promise<void> {
    const observer = await this.server.connect();
    const nowMs = async (): Promise<number> => {
      const [seconds, us] = (await observer.ask("TIME")) as readonly string[];
      return Number(seconds) * 1000 + Number(us) / 1000;
    };
    const endMs = (await nowMs()) + lifeMs + 2;
    await eventually(async () => (await nowMs()) > endMs, `${lifeMs} ms pass`);
    observer.close();
  }

  /** Waits until DBSIZE returns `count`. */
  async untilKeyCount(count: number): Promise<void> {
    const observer = await this.server.connect();
    await eventually(async () => (await observer.ask("DBSIZE")) === count, `${count} keys are left`);
    observer.close();
  }

  /**
   * Replaces the matches of `pattern` in the transcript. Use it for variable text such as times and ports.
   */
  mask(pattern: RegExp, by: string): void {
    this.#masks.push([pattern, by]);
  }

  async disconnect(name: string): Promise<void> {
    const id = this.#ids.get(name)!;
    this.#client(name).close();
    const observer = await this.server.connect();
    const isGone = async (): Promise<boolean> => (await observer.text("CLIENT", "LIST", "ID", id)) === "";
    await eventually(isGone, `${name} is disconnected`);
    observer.close();
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
  }

  /**
   * Closes the connections and returns everything that each has received, with client IDs replaced by
   * connection names.
   */
  async transcript(): Promise<Readonly<Record<string, readonly string[]>>> {
    const received: Record<string, readonly string[]> = { counts: this.#recorded };
    for (const [name, client] of this.clients) {
      if (!client.isClosed) await this.send(name);
      const bytes = client.received.subarray(this.#transcriptStarts.get(name));
      let text = withoutOtherModules(printable(bytes, Infinity));
      for (const [other, id] of this.#ids) {
        text = text.replace(
          new RegExp(String.raw`(id|redirect|tracking-redir-broken)\\r\\n:${id}\\r`, "g"),
          `$1\\r\\n:<${other}>\\r`,
        );
        text = text.replaceAll(`redir=${id} `, `redir=<${other}> `);
      }
      // Reduce a CLIENT INFO reply to the fields that CLIENT TRACKING affects.
      const line = /[$=]\d+\\r\\n(?:txt:)?id=\d+ .*?( flags=\S+) .*?( redir=\S+) resp=\d.*?\\n/g;
      text = text.replace(line, "$1$2");
      for (const [pattern, by] of this.#masks) text = text.replace(pattern, by);
      received[name] = text.split("\\r\\n");
      client.close();
    }
    return received;
  }

  /** Waits until INFO contains `line`. */
  async #untilInfoLine(line: string): Promise<void> {
    const observer = await this.server.connect();
    const hasLine = async (): Promise<boolean> =>
      (await observer.text("INFO", "everything")).includes(`\n${line}\r`);
    await eventually(hasLine, line);
    observer.close();
  }

  /** Returns the requests with each `$name` replaced by that connection's client ID. */
  #withClientIds(requests: readonly Words[]): Words[] {
    this.requests.push(...requests);
    return requests.map((request) =>
      request.map((word) => (word.startsWith("$") ? (this.#ids.get(word.slice(1)) ?? word) : word)),
    );
  }

  #client(name: string): Client {
    const client = this.clients.get(name);
    if (client === undefined) throw new Error(`there is no connection named ${name}`);
    return client;
  }
}
