// A client for a running cluster, used by `slotmesh status` and the resharding commands. Keeps one connection
// per node, waits for the nodes to agree about the topology, and resolves the node names that users type. A
// view is one node's parsed CLUSTER NODES reply.
import { CLUSTER_DISABLED } from "../resp/errors.ts";
import { retryWhile } from "../io/time/polling.ts";
import { addressText } from "../client/address.ts";
import { identify } from "../client/identify.ts";
import { isErrorReply, isRefused, OperatorError } from "../client/errors.ts";
import { resolveHost } from "../io/dns.ts";
import { monotonicMs, pause } from "../io/clock.ts";
import type { Part } from "../resp/encode.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { CommandLink, withLink } from "../client/command-link.ts";
import type { Target } from "../client/resp-client.ts";
import { isUnjoined, type NodeLine, type NodeView, signatureOf, viewOf } from "./node-view.ts";
import { withHint } from "./text/connection-hints.ts";
import { redisCliFor } from "./text/redis-cli.ts";

const CONNECT_TIMEOUT_MS = 5000;
/** Default request timeout. A node that takes longer is considered stalled. */
const REPLY_TIMEOUT_MS = 30_000;
/** Timeout for the nodes to agree about the topology. Gossip normally reaches all nodes within seconds. */
const AGREEMENT_TIMEOUT_MS = 30_000;
const ASK_ONCE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 50;

export const isLoadingError = (error: unknown): boolean => isErrorReply(error, "LOADING ");

/** A link to a member of a cluster. */
export class LiveNode extends CommandLink {
  /** The node's view of the cluster when the connection was opened. */
  initialView!: NodeView;
  declare readonly replyTimeoutMs: number;

  /** Connects and reads the node's view. Rejects with an OperatorError if either step fails. */
  static override async open(target: Target, replyTimeoutMs = REPLY_TIMEOUT_MS): Promise<LiveNode> {
    const node = new LiveNode(
      { ...target, wantsNodeAddresses: true },
      Math.min(CONNECT_TIMEOUT_MS, replyTimeoutMs),
      replyTimeoutMs,
    );
    try {
      await node.opened;
      node.initialView = await viewOf(node);
      return node;
    } catch (error) {
      node.close();
      throw withHint(error, target);
    }
  }

  get id(): string {
    return this.initialView.myself.id;
  }

  /** Replaces the connection. A node selects the user of a certificate only when a client connects. */
  async reconnect(): Promise<void> {
    const { client, id } = await LiveNode.open(this.target, this.replyTimeoutMs);
    if (id !== this.id) {
      client.close();
      throw new OperatorError(`${this.address} is another node`);
    }
    if (this.isClosed) return client.close();
    this.close();
    this.client = client;
  }
}

/**
 * A rejection handler for `LiveCluster.connect`. A standalone server rejects CLUSTER NODES, with an error that
 * depends on the user's permissions. Rejects for any other server.
 */
export const ignoreStandalone =
  (target: Target) =>
  async (error: unknown): Promise<undefined> => {
    if (isErrorReply(error, CLUSTER_DISABLED.message)) return;
    if (!isRefused(error)) throw error;
    const opening = CommandLink.open(target, CONNECT_TIMEOUT_MS, REPLY_TIMEOUT_MS);
    const { kind, isClusterMode } = await withLink(opening, identify).catch(() => Promise.reject(error));
    if (isClusterMode) throw error;
    if (kind !== "single")
      throw new OperatorError(
        `${addressText(target)} is a ${kind}: give the address of a master or a replica`,
      );
  };

interface AgreementOptions {
  readonly isSatisfied?: (view: NodeView) => boolean;
  readonly without?: string;
  readonly includeLoading?: boolean;
}

export class LiveCluster {
  /** Connections by node ID. */
  readonly #nodes = new Map<string, LiveNode>();
  #isClosed = false;

  private constructor(readonly entry: LiveNode) {
    this.add(entry);
  }

  /**
   * Connects to the entry node, through which the other nodes are discovered.
   * @param replyTimeoutMs the timeout of every request
   */
  static async connect(target: Target, replyTimeoutMs?: number): Promise<LiveCluster> {
    return new LiveCluster(await LiveNode.open(target, replyTimeoutMs));
  }

  /** Closes all connections for good. An operation that still uses the cluster soon rejects. */
  close(): void {
    this.#isClosed = true;
    for (const node of this.#nodes.values()) node.close();
  }

  /** Takes ownership of a connection. */
  add(node: LiveNode): void {
    if (this.#isClosed) node.close();
    this.#requireOpen();
    this.#nodes.set(node.id, node);
  }

  /** Waits for `durationMs`. Rejects with an OperatorError if the cluster is closed meanwhile. */
  async pause(durationMs: number): Promise<void> {
    const endAtMs = monotonicMs() + durationMs;
    do {
      await pause(Math.min(POLL_INTERVAL_MS, endAtMs - monotonicMs()));
      this.#requireOpen();
    } while (monotonicMs() < endAtMs);
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new OperatorError("the connections to the cluster were closed");
  }

  /** True if the entry node has neither slots nor peers. A solo node then serves every slot. */
  get isAlone(): boolean {
    return isUnjoined(this.entry.initialView);
  }

  /**
   * Returns the existing connection to a node, or throws an OperatorError if there is no connection.
   * `untilAgreed` connects to every live node.
   */
  node(id: string): LiveNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new OperatorError(`there is no connection to node ${id}`);
    return node;
  }

  /**
   * Waits until all nodes that are not marked as failed agree about membership and slot ownership, and
   * returns that view. Rejects with an OperatorError on timeout.
   * @param due.isSatisfied an additional condition that every view must meet
   * @param due.without the ID of a node that is not queried
   * @param due.includeLoading also wait for nodes that reply with LOADING; by default they are skipped
   */
  async untilAgreed(due: AgreementOptions = {}): Promise<NodeView> {
    // A node that fails may be starting, or may have just stopped.
    const isTransient = (error: unknown): boolean => error instanceof OperatorError && !this.#isClosed;
    const timing = { intervalMs: POLL_INTERVAL_MS, timeoutMs: AGREEMENT_TIMEOUT_MS };
    return await retryWhile(isTransient, () => this.#checkAgreement(due), timing).catch((error: unknown) => {
      this.#requireOpen();
      // Callers must not mistake the timeout for the error reply to one of their own requests.
      throw error instanceof OperatorError ? new OperatorError(error.message) : error;
    });
  }

  /** Polls every node once. Returns the common view, or rejects with the reason why there is none. */
  async #checkAgreement({
    isSatisfied = () => true,
    without,
    includeLoading = false,
  }: AgreementOptions): Promise<NodeView> {
    const asked = [...this.#nodes.values()].filter(({ id }) => id !== without);
    const results = await Promise.allSettled(asked.map((node) => viewOf(node)));
    const lines = results.flatMap((each) => (each.status === "fulfilled" ? each.value.nodes : []));
    // Take the union of all views, because a node that has just joined may know only itself.
    const alive = new Map<string, NodeLine>();
    for (const line of lines.filter(isAlive))
      if (hasAddress(line) || !alive.has(line.id)) alive.set(line.id, line);
    if (without !== undefined) alive.delete(without);
    const views = await Promise.all(
      Array.from(alive.values(), async (line) => {
        try {
          return await viewOf(await this.connectTo(line));
        } catch (error) {
          if (!isLoadingError(error) || includeLoading) throw error;
          return undefined;
        }
      }),
    );
    const all = views.filter((view) => view !== undefined);
    const best = all.find(({ nodes }) => nodes.filter(isAlive).every(hasAddress)) ?? all[0];
    if (best === undefined) throw new OperatorError("no node responds");
    const signature = liveSignatureOf(best);
    if (all.every((view) => liveSignatureOf(view) === signature) && all.every(isSatisfied)) return best;
    throw new OperatorError(
      `the nodes do not agree about the cluster: see ${redisCliFor(this.entry.target)} --cluster check ${this.entry.address}`,
    );
  }

  /** Returns a connection to a node, connecting first if necessary. */
  async connectTo(line: NodeLine): Promise<LiveNode> {
    const known = this.#nodes.get(line.id);
    if (known !== undefined && !known.isClosed) return known;
    this.#requireOpen();
    const node = await this.#open(line);
    this.add(node);
    return node;
  }

  /**
   * Replaces all connections with one to the given node, from which `untilAgreed` discovers the others again.
   * Returns false, and changes nothing, if the node is unreachable.
   */
  async rediscover(line: NodeLine): Promise<boolean> {
    const node = await this.connectTo(line).catch(() => undefined);
    if (node === undefined) return false;
    for (const other of this.#nodes.values()) if (other !== node) other.close();
    this.#nodes.clear();
    this.add(node);
    return true;
  }

  /** Sends a request on a connection of its own. It works after `close`, so it can undo a temporary setting. */
  async askOnce(line: NodeLine, ...request: readonly Part[]): Promise<ReplyValue> {
    const node = await this.#open(line, ASK_ONCE_TIMEOUT_MS);
    return await node.ask(...request).finally(() => node.close());
  }

  /**
   * Tries the node's IP address, then its announced hostname. Checks the node ID, because a different node may
   * be listening at either address.
   */
  async #open(line: NodeLine, replyTimeoutMs = this.entry.replyTimeoutMs): Promise<LiveNode> {
    const { port, id } = line;
    const failures: unknown[] = [];
    for (const host of [line.ip === "" ? this.entry.target.host : line.ip, line.hostname]) {
      if (host === undefined) continue;
      try {
        const node = await LiveNode.open({ ...this.entry.target, host, port }, replyTimeoutMs);
        if (node.id === id) return node;
        node.close();
        failures.push(new OperatorError(`${host}:${port} is another node`));
      } catch (error) {
        failures.push(error);
      }
    }
    throw failures[0];
  }
}

const hasAddress = ({ ip }: NodeLine): boolean => ip !== "";

const liveSignatureOf = ({ myself, nodes }: NodeView): string =>
  signatureOf({ myself, nodes: nodes.filter(isAlive) });

export function isAlive({ flags }: NodeLine): boolean {
  return !["fail", "noaddr", "handshake"].some((flag) => flags.has(flag));
}

/** Maps node IDs to display names: the port, or `host:port` if the cluster spans several hosts. */
export function namesOf(nodes: readonly NodeLine[]): (id: string) => string {
  const isOneHost = new Set(nodes.map(({ ip }) => ip)).size === 1;
  const names = new Map(
    nodes.map(({ id, ip, hostname, port }) => [id, isOneHost ? `${port}` : `${hostname ?? ip}:${port}`]),
  );
  return (id) => names.get(id) ?? id.slice(0, 8);
}

/** Parses `host:port`, or a port alone with `host` as the default. Throws an OperatorError. */
export function parseAddress(text: string, host: string): { host: string; port: number } {
  // The message omits the URL, which may contain a password.
  if (/:\/\/|@/.test(`${text} ${host}`))
    throw new OperatorError(
      "a URL is not a valid address: use host:port, with --tls, --user and REDISCLI_AUTH",
    );
  const [, name, port] = /^(?:\[?([^\]]*)\]?:)?(\d{1,5})$/.exec(text) ?? [];
  if (port === undefined || Number(port) === 0 || Number(port) > 65_535)
    throw new OperatorError(`${text} is not a valid address: use host:port, or only the port`);
  return { host: name ?? host, port: Number(port) };
}

const ID_PREFIX = /^[0-9a-f]{8,40}$/;

/**
 * Finds the node that a user named by its ID, an ID prefix of at least 8 digits, its port, or `host:port`.
 * Rejects with an OperatorError unless exactly one node matches.
 */
export async function findNode(nodes: readonly NodeLine[], text: string): Promise<NodeLine> {
  const found = ID_PREFIX.test(text)
    ? nodes.filter(({ id }) => id.startsWith(text))
    : await nodesAt(nodes, text);
  const [node] = found;
  if (node === undefined) throw new OperatorError(`there is no node ${text} in this cluster`);
  if (found.length > 1)
    throw new OperatorError(`${text} matches several nodes: use host:port or the node ID`);
  return node;
}

async function nodesAt(nodes: readonly NodeLine[], text: string): Promise<readonly NodeLine[]> {
  const { host, port } = parseAddress(text, "");
  const there = nodes.filter((node) => node.port === port);
  if (host === "") return there;
  const address = await resolveHost(host);
  return there.filter(({ ip, hostname }) => [host, address].includes(ip) || hostname === host);
}
