// Differential testing of `redis-cli --cluster`. Runs each command against two clusters with the same
// topology ("twins"): a Redis cluster and the cluster under test. The output, exit code and resulting
// topology must match.
import { expect } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { type Answer, manage, type ManageOptions, type Named, statements } from "./cluster-cli.ts";
import { changes, type ClusterContents, readContents } from "./cluster-data.ts";
import { nodesOf, untilAgreed, untilReplicating } from "../cluster.ts";
import { type Flags, type Server, type StartOptions, startRedis7, startSubject } from "../servers.ts";
import { tempDir } from "../temp.ts";

/** The exit code and normalized output of one redis-cli run. */
interface Outcome {
  readonly code: number;
  readonly cliOutput: readonly string[];
}

/** One of the two clusters. Its nodes are identified by name. */
export class Twin {
  /** A directory for the files that redis-cli writes. */
  readonly dir: string;
  readonly servers = new Map<string, Server>();
  readonly #ids = new Map<string, string>();

  constructor(
    private readonly scope: Scope,
    private readonly startNode: typeof startRedis7,
  ) {
    this.dir = tempDir(scope);
  }

  async start(name: string, flags: Flags, options: StartOptions = {}): Promise<void> {
    this.servers.set(name, await this.startNode(this.scope, flags, options));
  }

  /** Starts a redis-server, even in the cluster under test. */
  async startRedis7(name: string, flags: Flags): Promise<void> {
    this.servers.set(name, await startRedis7(this.scope, flags));
  }

  server(name: string): Server {
    const server = this.servers.get(name);
    if (server === undefined) throw new Error(`unknown node ${name}`);
    return server;
  }

  ports(names: readonly string[]): number[] {
    return names.map((name) => this.server(name).port);
  }

  /** Fetches and caches the node IDs. Only CLUSTER RESET HARD changes an ID. */
  async fetchIds(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const client = await this.server(name).connect();
      this.#ids.set(name, await client.text("CLUSTER", "MYID"));
      client.close();
    }
  }

  get named(): Named[] {
    return Array.from(this.servers, ([name, { port }]): Named => {
      const id = this.#ids.get(name);
      return id === undefined ? { name, port } : { name, port, id };
    });
  }

  /** Expands placeholders: `@a` to the address of node a, `#a` to its ID, and `~` to `dir`. */
  words(text: string): string {
    return text
      .replaceAll("~", this.dir)
      .replaceAll(/@([a-z]+)/g, (_, name: string) => this.server(name).address)
      .replaceAll(/#([a-z]+)/g, (_, name: string) => this.#ids.get(name) ?? "");
  }

  async run(line: string, options: ManageOptions): Promise<Outcome> {
    const answers = (options.answers ?? []).map(([asked, typed]): Answer => [asked, this.words(typed)]);
    const args = line.split(" ").map((word) => this.words(word));
    const { code, output } = await manage(this.scope, args, { ...options, answers });
    return { code, cliOutput: this.statements(output) };
  }

  /** Normalizes redis-cli output, or a file that redis-cli wrote. See `statements` in cluster-cli.ts. */
  statements(text: string): string[] {
    return statements(text.replaceAll(this.dir, "~"), this.named);
  }

  /** Waits until the nodes agree, and returns the topology as sorted lines that use node names. */
  async table(names: readonly string[]): Promise<string[]> {
    const nodes = await untilAgreed(this.ports(names));
    await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
    const nameOf = new Map(this.named.map(({ name, port }) => [port, name]));
    const idOf = new Map(nodes.map(({ id, port }) => [id, nameOf.get(port)]));
    return nodes
      .map(({ port, flags, master, configEpoch, slots }) =>
        [nameOf.get(port), flags.join(), idOf.get(master) ?? "-", configEpoch, ...slots].join(" "),
      )
      .toSorted();
  }

  /** Reads all keys from the masters. The first node in `names` supplies the list of masters. */
  async readContents(names: readonly string[], password?: string): Promise<ClusterContents> {
    const nodes = await nodesOf(this.ports(names)[0] ?? 0, password);
    const masters = nodes.filter(({ flags }) => flags.includes("master")).map(({ port }) => port);
    return readContents(masters, password);
  }
}

export class Twins {
  readonly reference: Twin;
  readonly subject: Twin;

  constructor(scope: Scope) {
    this.reference = new Twin(scope, startRedis7);
    this.subject = new Twin(scope, startSubject);
  }

  async both<T>(run: (twin: Twin) => Promise<T>): Promise<[reference: T, subject: T]> {
    return Promise.all([run(this.reference), run(this.subject)]);
  }

  /**
   * Runs `redis-cli --cluster <line>` against both clusters, and expects the same output and exit code. Does
   * not throw if both runs fail in the same way.
   * @returns the normalized output, followed by the exit code in parentheses
   */
  async same(line: string, options: ManageOptions = {}): Promise<string> {
    const [reference, subject] = await this.both((twin) => twin.run(line, options));
    expect(subject).toEqual(reference);
    return `${reference.cliOutput.join("\n")}\n(${reference.code})`;
  }

  /** Expects both clusters to have the same topology, and returns that topology. */
  async table(names: readonly string[]): Promise<string[]> {
    const [reference, subject] = await this.both((twin) => twin.table(names));
    expect(subject).toEqual(reference);
    return reference;
  }

  /**
   * Waits until the nodes within each cluster agree on the topology. After a reshard, redis-cli refuses the
   * next command until they do.
   */
  async agreed(names: readonly string[], password?: string): Promise<void> {
    await this.both((twin) => untilAgreed(twin.ports(names), undefined, password));
  }

  /** Describes the keys in either cluster that differ from `before`. */
  async changes(
    before: readonly [ClusterContents, ClusterContents],
    names: readonly string[],
    password?: string,
  ): Promise<string[]> {
    const [reference, subject] = await this.both((twin) => twin.readContents(names, password));
    return [...changes(before[0], reference), ...changes(before[1], subject)];
  }
}
