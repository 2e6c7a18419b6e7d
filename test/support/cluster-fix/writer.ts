// A background cluster client for failover tests. It writes each key once, follows redirections, and records
// the writes that WAIT confirmed on a replica. Those writes must survive a failover.
import { Client } from "../client.ts";
import { type Argument, encodeRequest } from "../resp.ts";
import type { FixtureCluster } from "./fixture-cluster.ts";

/** Timeout of WAIT. A write that no replica acknowledges in time is not recorded. */
const REPLICATED_MS = 500;
const ANSWER_MS = 2000;
const REDIRECTIONS = 5;

export class Writer {
  /** Keys and values that at least one replica has acknowledged. */
  readonly replicated = new Map<string, string>();
  /** Unexpected replies: anything except OK, a redirection or an error that is normal during a failover. */
  readonly unexpectedReplies: string[] = [];
  #clients = new Map<number, Client>();
  #stopped = false;
  #done: Promise<void>;

  /** Starts writing. The keys are spread over the hash tags in `tags`. */
  constructor(
    private readonly cluster: FixtureCluster,
    private readonly tags: readonly string[],
  ) {
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#done;
    for (const client of this.#clients.values()) client.close();
  }

  async #run(): Promise<void> {
    let i = 0;
    while (!this.#stopped) {
      i++;
      const key = `{${this.tags[i % this.tags.length]}}:written:${i}`;
      if (await this.#write(key, `value ${i}`)) this.replicated.set(key, `value ${i}`);
    }
  }

  async #write(key: string, value: string): Promise<boolean> {
    let port = this.cluster.running[0]!.port;
    let asking = false;
    for (let hops = 0; hops < REDIRECTIONS; hops++) {
      const replies = await this.#ask(port, asking, key, value);
      if (replies === undefined) return false;
      const [set = "", replicas] = replies;
      const [, word, to] = /^-(MOVED|ASK) \d+ [^ ]*:(\d+)$/.exec(set) ?? [];
      if (to === undefined) {
        if (set !== "OK" && !/^-(CLUSTERDOWN|READONLY|TRYAGAIN|LOADING|MASTERDOWN)/.test(set))
          this.unexpectedReplies.push(set);
        return set === "OK" && Number(replicas) >= 1;
      }
      port = Number(to);
      asking = word === "ASK";
    }
    return false;
  }

  /** Sends SET and WAIT. Returns their replies, or undefined if the node does not respond. */
  async #ask(port: number, asking: boolean, key: string, value: string): Promise<string[] | undefined> {
    try {
      const client = this.#clients.get(port) ?? (await Client.open(port));
      this.#clients.set(port, client);
      const write: Argument[][] = [
        ["SET", key, value],
        ["WAIT", 1, REPLICATED_MS],
      ];
      client.write(Buffer.concat((asking ? [["ASKING"], ...write] : write).map(encodeRequest)));
      const replies: string[] = [];
      for (let i = asking ? -1 : 0; i < write.length; i++) {
        const { value: reply } = await client.read(ANSWER_MS);
        const text = "text" in reply ? reply.text : reply.kind;
        if (i >= 0) replies.push(reply.kind === "error" ? `-${text}` : text);
      }
      return replies;
    } catch {
      this.#clients.get(port)?.close();
      this.#clients.delete(port);
      return undefined;
    }
  }
}
