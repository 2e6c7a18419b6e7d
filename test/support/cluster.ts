// Helpers for tests with clusters of real processes: start nodes, create the cluster with redis-cli, query
// each node and wait for the nodes to agree.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { readJournal } from "../../src/io/journal.ts";
import type { Scope } from "./cleanup.ts";
import { Client, type ConnectOptions, must } from "./client.ts";
import { DEFAULT_WAIT_MS, eventually } from "./eventually.ts";
import { parseInfo } from "./info.ts";
import { freePorts } from "./ports.ts";
import { redisCli, type Server, startSubject, startRedis7, type Flags } from "./servers.ts";
import { DETECTION_MS } from "./timeouts.ts";

/** One line of CLUSTER NODES. */
export interface NodeLine {
  readonly id: string;
  readonly port: number;
  readonly busPort: number;
  readonly flags: readonly string[];
  readonly master: string;
  /** Time of the last PONG from the node, in Unix milliseconds. */
  readonly pongAtMs: number;
  readonly configEpoch: number;
  readonly linkState: string;
  readonly slots: readonly string[];
}

export function parseNodes(text: string): NodeLine[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => {
      const [id, address, flags, master, , pong, epoch, linkState, ...slots] = line.split(" ");
      const ports = /:(\d+)@(\d+)/.exec(address ?? "");
      if (
        id === undefined ||
        ports === null ||
        flags === undefined ||
        master === undefined ||
        linkState === undefined
      ) {
        throw new Error(`invalid CLUSTER NODES line: '${line}'`);
      }
      return {
        id,
        port: Number(ports[1]),
        busPort: Number(ports[2]),
        flags: flags.split(",").filter((flag) => flag !== "myself"),
        master,
        pongAtMs: Number(pong),
        configEpoch: Number(epoch),
        linkState,
        slots,
      };
    });
}

/** Formats the fields on which all nodes must agree: ID, port, flags, master, configEpoch and slots. */
export function viewOf(nodes: readonly NodeLine[]): string {
  return nodes
    .map(
      ({ id, port, flags, master, configEpoch, slots }) =>
        `${id} ${port} ${flags.join(",")} ${master} ${configEpoch} ${slots.join(" ")}`,
    )
    .toSorted()
    .join("\n");
}

/** A password, or all connection options. */
type Access = string | ConnectOptions;

export async function nodesOf(port: number, access?: Access): Promise<NodeLine[]> {
  const client = await Client.open(port, typeof access === "string" ? { password: access } : access);
  try {
    return parseNodes(await client.text("CLUSTER", "NODES"));
  } finally {
    client.close();
  }
}

/**
 * Waits until every node is connected to all the others and they all report the same topology. Returns that
 * topology.
 */
export async function untilAgreed(
  ports: readonly number[],
  timeoutMs = DEFAULT_WAIT_MS,
  access?: Access,
): Promise<NodeLine[]> {
  let last = "";
  const agreed = async (): Promise<NodeLine[] | false> => {
    const views = await Promise.all(ports.map((port) => nodesOf(port, access)));
    const texts = views.map(viewOf);
    last = texts.join("\n--\n");
    const isWhole = views.every(
      (nodes) => nodes.length === ports.length && nodes.every(({ linkState }) => linkState === "connected"),
    );
    const first = views[0];
    return isWhole && first !== undefined && new Set(texts).size === 1 ? first : false;
  };
  try {
    return await eventually(agreed, timeoutMs, "all nodes report the same topology");
  } catch (error) {
    throw new Error(`${String(error)}\n${last}`, { cause: error });
  }
}

export async function untilOk(ports: readonly number[]): Promise<void> {
  const isOk = async (): Promise<boolean> => {
    const infos = await Promise.all(ports.map(clusterInfo));
    return infos.every((found) => found["cluster_state"] === "ok");
  };
  await eventually(isOk, "cluster_state:ok on every node");
}

export async function clusterInfo(port: number): Promise<Record<string, string>> {
  return fields(port, "CLUSTER", "INFO");
}

export async function info(port: number, section: string): Promise<Record<string, string>> {
  return fields(port, "INFO", section);
}

async function fields(port: number, ...command: readonly string[]): Promise<Record<string, string>> {
  const client = await Client.open(port);
  try {
    return Object.fromEntries(parseInfo(await client.text(...command)));
  } finally {
    client.close();
  }
}

/** Waits until each replica reports `master_link_status:up`. */
export async function untilReplicating(replicaPorts: readonly number[]): Promise<void> {
  const isUp = async (): Promise<boolean> => {
    const infos = await Promise.all(replicaPorts.map((port) => info(port, "replication")));
    return infos.every((found) => found["role"] === "slave" && found["master_link_status"] === "up");
  };
  await eventually(isUp, `replicas ${replicaPorts.join(", ")} are connected to their masters`);
}

/** Waits until each replica is connected and, if its shard has an in-sync list, may be elected. */
export async function untilElectable(replicaPorts: readonly number[]): Promise<void> {
  await untilReplicating(replicaPorts);
  for (const port of replicaPorts)
    await eventually(() => isElectable(port), `replica ${port} is in the in-sync list`);
}

async function isElectable(port: number): Promise<boolean> {
  const replica = await info(port, "replication");
  const masterPort = Number(replica["master_port"]);
  if (!(await keepsLists(masterPort))) return true;
  const master = await info(masterPort, "replication");
  if (master["in_sync_rules"] !== "slotmesh") return master["in_sync_rules"] !== undefined;
  const id = String(await must({ port }, "CLUSTER", "MYID"));
  if (!master["in_sync_nodes"]!.includes(id)) return false;
  return !(await keepsLists(port)) || (await info(port, "replication"))["in_sync_status"] === "listed";
}

/** Redis, Valkey and the previous release lack the directive. */
const keepsLists = async (port: number): Promise<boolean> =>
  ((await must({ port }, "CONFIG", "GET", "async-replication")) as unknown[]).length > 0;

/**
 * Waits until a node's nodes.conf is up to date. Some changes are first written to a journal and reach the
 * file a little later.
 */
export async function untilInFile({ dir }: Server): Promise<void> {
  const path = join(dir, "nodes.conf");
  const isInFile = (): boolean => readJournal(path, readFileSync(path, "utf8")) === undefined;
  await eventually(isInFile, "nodes.conf is up to date");
}

/**
 * Directives that make replicas ready sooner. The first starts a full sync immediately (default: after 5 s).
 * The second makes the master ping its replicas every second (default: 10 s), which gives them a nonzero
 * offset. redis-server omits a replica from CLUSTER SLOTS while its offset is 0.
 */
export const PROMPT_REPLICATION = ["repl-diskless-sync-delay 0", "repl-ping-replica-period 1"];

export interface Kinds {
  readonly ours?: number;
  readonly redis?: number;
}

/**
 * Starts cluster-enabled nodes that do not know each other yet. The slotmesh nodes come first in the result.
 */
export async function startNodes(scope: Scope, kinds: Kinds, flags: Flags = {}): Promise<Server[]> {
  const config = ["cluster-enabled yes", ...PROMPT_REPLICATION];
  const ports = await freePorts((kinds.ours ?? 0) + (kinds.redis ?? 0));
  return Promise.all(
    ports.map((port, i) =>
      (i < (kinds.ours ?? 0) ? startSubject : startRedis7)(scope, flags, { port, config }),
    ),
  );
}

/** Makes the running nodes detect a failure sooner. Call it after the kill, so that a stall causes no earlier failover. */
export async function shortenNodeTimeout(servers: readonly Server[]): Promise<void> {
  for (const server of servers.filter(({ child }) => child.isRunning))
    await must(server, "CONFIG", "SET", "cluster-node-timeout", String(DETECTION_MS));
}

/** Node timeout during cluster creation. Long enough for a machine that stalls occasionally. */
const HANDSHAKE_MS = 30_000;

/** Runs `redis-cli --cluster create` and returns its output. */
export async function createWithCli(servers: readonly Server[], replicas: number): Promise<string> {
  const clients = await Promise.all(servers.map((server) => server.connect()));
  const name = "cluster-node-timeout";
  const timeouts = await Promise.all(
    clients.map(async (client) => ((await client.ask("CONFIG", "GET", name)) as readonly string[])[1]!),
  );
  // A handshake is dropped after the node timeout, and redis-cli sends MEET only once, so raise the timeout
  // temporarily.
  for (const client of clients) await client.ok("CONFIG", "SET", name, HANDSHAKE_MS);
  const addresses = servers.map(({ address }) => address);
  const output = await redisCli(
    ["--cluster", "create", ...addresses, "--cluster-replicas", replicas, "--cluster-yes"],
    { timeoutMs: 90_000 },
  );
  for (const [i, client] of clients.entries()) {
    await client.ok("CONFIG", "SET", name, timeouts[i]!);
    client.close();
  }
  return output;
}

/**
 * Starts nodes and creates a cluster with redis-cli. Waits until the nodes agree, the state is ok and the
 * replicas may be elected.
 */
export async function startCluster(
  scope: Scope,
  kinds: Kinds,
  replicas: number,
): Promise<{ servers: Server[]; nodes: NodeLine[] }> {
  const servers = await startNodes(scope, kinds);
  await createWithCli(servers, replicas);
  const ports = servers.map(({ port }) => port);
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilElectable(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
  return { servers, nodes };
}
