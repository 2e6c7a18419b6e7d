// Runs a script of requests against the nodes of a small cluster, and records a normalized transcript that
// can be compared with the transcript of another cluster. Each script line starts with a connection name and
// an operator:
//
//   a: set {b}1 x | get {b}1     sends the requests one at a time, on connection `a` to node `a`
//   a2: ping                     uses a second connection to the same node
//   a+ asking | get {b}1         sends the requests in one write
//   a! blpop {b}l 0              sends a blocking request, and continues once the client is blocked
//   a? 2                         reads this many further replies or messages (default: 1)
//   a- reset                     sends the request, but does not record the reply
//
// Arguments are separated by spaces, and '' is the empty string. $A, $B, $RA and $RB are the node IDs, $AP,
// $BP and so on are the nodes' ports, and $self is the connection's client ID. Any other $name is a value
// defined with `set`.
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type Argument, encodeRequest, type Reply } from "../../support/resp.ts";
import type { MigrationCluster, NodeName } from "./migration-cluster.ts";
import { comparableEntries, comparableText } from "./node-text.ts";
import { sendBlocking } from "./blocking.ts";

const LINE = /^((ra|rb|a|b)\d*)([:+!?-])\s*(.*)$/;

interface ScriptConnection {
  readonly node: NodeName;
  readonly client: Client;
  readonly id: string;
}

export class ScriptRunner {
  readonly transcript: string[] = [];
  readonly #connections = new Map<string, ScriptConnection>();
  readonly #values = new Map<string, Argument>();

  constructor(
    readonly cluster: MigrationCluster,
    private readonly protocol: 2 | 3,
  ) {}

  /** Defines the value of `$name` for the script lines that follow. */
  set(name: string, value: Argument): void {
    this.#values.set(name, value);
  }

  async play(script: string): Promise<void> {
    for (const text of script.split("\n")) {
      const line = text.trim();
      if (line !== "" && !line.startsWith("//")) await this.#line(line);
    }
  }

  record(text: string): void {
    this.transcript.push(text);
  }

  /** Returns the named connection, and opens it on first use. */
  async client(name: string): Promise<Client> {
    return (await this.#connection(name)).client;
  }

  /** Waits until a node has `count` blocked clients. */
  async untilBlockedCount(node: NodeName, count: number): Promise<void> {
    const line = `\nblocked_clients:${count}\r`;
    const hasCount = async (): Promise<boolean> =>
      (await this.cluster.link(node).text("INFO", "clients")).includes(line);
    await eventually(hasCount, `${count} clients are blocked on ${node}`);
  }

  /**
   * Records any replies and messages that the script has not read, closes the connections, and returns the
   * transcript.
   */
  async end(): Promise<readonly string[]> {
    for (const [name, { client }] of this.#connections) {
      if (!client.isClosed) await this.#flush(name, client);
      client.close();
    }
    return this.transcript;
  }

  async #line(line: string): Promise<void> {
    const [, name, , operator, rest] = LINE.exec(line) ?? [];
    if (name === undefined || rest === undefined) throw new Error(`invalid script line: '${line}'`);
    const connection = await this.#connection(name);
    if (operator === "?") {
      for (let left = Number(rest || 1); left > 0; left--)
        this.#recordReply(name, await connection.client.read());
      return;
    }
    const requests = rest.split(" | ").map((request) => this.#words(request, connection));
    this.transcript.push(`${name}${operator} ${rest}`);
    if (operator === "!") return this.#wait(connection, requests);
    if (operator === "+") connection.client.write(Buffer.concat(requests.map(encodeRequest)));
    for (const request of requests) {
      if (operator !== "+") connection.client.write(encodeRequest(request));
      const isRecorded = operator !== "-";
      for (;;) {
        const reply = await this.#read(connection.client);
        if (reply === undefined) {
          this.transcript.push(`${name} is closed`);
          return;
        }
        if (isRecorded) this.#recordReply(name, reply, isListing(request));
        if (reply.value.kind !== "push" || isConfirmation(reply)) break;
      }
    }
  }

  async #read(client: Client): Promise<Reply | undefined> {
    try {
      return await client.read();
    } catch (error) {
      if (client.isClosed) return undefined;
      throw error;
    }
  }

  #wait({ node, client, id }: ScriptConnection, requests: readonly Argument[][]): Promise<void> {
    return sendBlocking(client, requests, () => this.cluster.link(node).text("CLIENT", "LIST", "ID", id));
  }

  async #flush(name: string, client: Client): Promise<void> {
    const word = `the end of ${name}`;
    client.write(encodeRequest(["PING", word]));
    for (;;) {
      const reply = await this.#read(client);
      if (reply === undefined) {
        this.transcript.push(`${name} is closed`);
        return;
      }
      this.#recordReply(name, reply);
      if (reply.raw.includes(word) || reply.value.kind === "error") return;
    }
  }

  #recordReply(name: string, reply: Reply, isUnordered = false): void {
    const { named } = this.cluster;
    const text = isUnordered ? comparableEntries(reply, named) : comparableText(reply.raw, named);
    this.transcript.push(`${name}< ${this.cluster.relativeEpochs(text)}`);
  }

  async #connection(name: string): Promise<ScriptConnection> {
    const known = this.#connections.get(name);
    if (known !== undefined) return known;
    const node = name.replace(/\d+$/, "") as NodeName;
    const client = await this.cluster.server(node).connect({ protocol: this.protocol });
    const id = String(await client.ask("CLIENT", "ID"));
    const connection = { node, client, id };
    this.#connections.set(name, connection);
    return connection;
  }

  #words(request: string, { id }: ScriptConnection): Argument[] {
    return request
      .trim()
      .split(/\s+/)
      .map((word) => {
        if (word === "''") return "";
        if (!word.startsWith("$")) return word;
        const name = word.slice(1);
        if (name === "self") return id;
        const [, node, isPort] = /^(RA|RB|A|B)(P?)$/.exec(name) ?? [];
        if (node !== undefined) {
          const which = node.toLowerCase() as NodeName;
          return isPort === "P" ? this.cluster.server(which).port : this.cluster.id(which);
        }
        return this.#values.get(name) ?? word;
      });
  }
}

/** Returns true for CLUSTER SLOTS and CLUSTER SHARDS, whose entries have no defined order. */
function isListing(request: readonly Argument[]): boolean {
  return /^cluster (slots|shards)$/i.test(request.join(" "));
}

/** Returns true if a push message is the reply to a subscribe or unsubscribe command. */
function isConfirmation({ raw }: Reply): boolean {
  return /^>3\r\n\$\d+\r\n[ps]?(un)?subscribe\r\n/.test(raw.toString("latin1"));
}
