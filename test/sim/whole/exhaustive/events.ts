// The events of which a sequence consists: their names, when they apply, and what they do.
import { isError, PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { type JudgedCluster, LONG_WAIT_MS } from "./judged-cluster.ts";

/** Shorter than the node timeout, but long enough for a restart, a reconnection or a planned failover. */
const SHORT_WAIT_MS = 200;

/** The nodes of the shard. At the start, n1 is the master. */
export const NODES = ["n1", "n2", "n3"] as const;
export const FAULTS = ["crash", "power", "freeze", "cut"] as const;
export const REPAIRS = ["restart", "thaw", "heal"] as const;
const ACTIONS = [...FAULTS, ...REPAIRS, "drop", "failover"] as const;

type Action = (typeof ACTIONS)[number];
export type NodeName = (typeof NODES)[number];
export type Event = `${Action}:${NodeName}` | "short" | "long";

export const EVENTS: readonly Event[] = [
  ...NODES.flatMap((node) => ACTIONS.map((action) => `${action}:${node}` as const)),
  "short",
  "long",
];

export const actionOf = (event: Event) => event.split(":")[0] as Action | "short" | "long";
export const nodeOf = (event: Event) => event.split(":")[1] as NodeName | undefined;
export const isFault = (event: Event): boolean => FAULTS.some((action) => action === actionOf(event));
export const isRepair = (event: Event): boolean => REPAIRS.some((action) => action === actionOf(event));

export const serverOf = ({ nodes }: JudgedCluster, node: NodeName): Server => nodes[NODES.indexOf(node)]!;

export const isAwake = ({ isRunning, process }: Server): boolean => isRunning && !process!.isPaused;

export function inWords(event: Event): string {
  const node = nodeOf(event);
  return {
    crash: `${node} crashes`,
    power: `${node} loses power`,
    freeze: `${node} freezes`,
    cut: `${node} is cut off`,
    restart: `${node} restarts`,
    thaw: `${node} thaws`,
    heal: `${node} is connected again`,
    drop: `the replication link of ${node} drops`,
    failover: `${node} gets CLUSTER FAILOVER`,
    short: `${SHORT_WAIT_MS} ms pass`,
    long: `${LONG_WAIT_MS} ms pass`,
  }[actionOf(event)];
}

/** Returns the connections that a node has opened to the client port of another node. */
const replicationLinksOf = ({ cluster }: JudgedCluster, { process }: Server) =>
  [...cluster.sim.network.sockets].filter(
    (socket) => socket.process === process && socket.remotePort === PORT,
  );

export function applies(judged: JudgedCluster, event: Event): boolean {
  const action = actionOf(event);
  if (action === "short" || action === "long") return true;
  const server = serverOf(judged, nodeOf(event)!);
  const { isRunning } = server;
  switch (action) {
    case "crash":
    case "power":
      return isRunning;
    case "freeze":
      return isAwake(server);
    case "cut":
      return isRunning && !judged.isCutOff(server);
    case "restart":
      return !isRunning;
    case "thaw":
      return isRunning && !isAwake(server);
    case "heal":
      return judged.isCutOff(server);
    case "drop":
      return replicationLinksOf(judged, server).length > 0;
    case "failover":
      return isAwake(server) && !server.isMaster;
    default:
      return action satisfies never;
  }
}

/** Resolves to false if a node rejected the event's command, so that the event had no effect. */
export async function perform(judged: JudgedCluster, event: Event): Promise<boolean> {
  const { sim } = judged.cluster;
  const action = actionOf(event);
  sim.note(`* event: ${inWords(event)}`);
  if (action === "short" || action === "long") {
    await sim.sleep(action === "short" ? SHORT_WAIT_MS : LONG_WAIT_MS);
    return true;
  }
  const server = serverOf(judged, nodeOf(event)!);
  if (action === "failover") return !isError(await server.call("CLUSTER", "FAILOVER"));
  const effects = {
    crash: () => server.kill(),
    power: () => server.losePower(),
    freeze: () => (server.process!.isPaused = true),
    cut: () => judged.cutOff(server),
    restart: () => server.start(),
    thaw: () => (server.process!.isPaused = false),
    heal: () => judged.heal(server),
    drop: () => replicationLinksOf(judged, server).forEach((socket) => socket.reset()),
  };
  effects[action]();
  return true;
}
