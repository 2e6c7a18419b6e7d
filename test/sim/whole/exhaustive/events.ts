// The events of which a sequence consists: their names, when they apply, and what they do.
//
// n1 to n3 are the nodes of the judged shard, of which n1 is the master at the start. n4 is a replica that joins later.
// n5 and n6 are the other masters, and n7 is the replica of n5. n8 and n9 are masters that join later.
import { isError, PORT } from "../connection.ts";
import { hasAof, isBarred } from "../judge/observations.ts";
import type { Server } from "../server.ts";
import { isAwake, type JudgedCluster, LONG_WAIT_MS, SHORT_WAIT_MS } from "./judged-cluster.ts";
import { addReplica, bar, forget, grow, isReplica, shrink, voterOf } from "./membership.ts";

/** `nodes` are the servers that the event names. */
interface Action {
  /** Each `%` stands for the name of a node. */
  readonly words: string;
  applies(judged: JudgedCluster, ...nodes: Server[]): boolean;
  /** Resolves to false if a node has rejected a command, so that the event had no effect. */
  perform(judged: JudgedCluster, ...nodes: Server[]): Promise<boolean | void> | void;
}

/** Returns the connections that a node has opened to the client port of another node. */
const replicationLinksOf = ({ cluster }: JudgedCluster, { process }: Server) =>
  [...cluster.sim.network.sockets].filter(
    (socket) => socket.process === process && socket.remotePort === PORT,
  );

const failOver = async (replica: Server): Promise<boolean> =>
  !isError(await replica.call("CLUSTER", "FAILOVER"));

const NODE_ACTIONS = {
  crash: { words: "% crashes", applies: (_, node) => node.isRunning, perform: (_, node) => node.kill() },
  power: {
    words: "% loses power",
    applies: (_, node) => node.isRunning,
    perform: (_, node) => node.losePower(),
  },
  restart: {
    words: "% restarts",
    applies: (_, node) => !node.isRunning,
    perform: (_, node) => void node.start(),
  },
  freeze: {
    words: "% freezes",
    applies: (_, node) => isAwake(node),
    perform: (_, node) => void (node.process!.isPaused = true),
  },
  thaw: {
    words: "% thaws",
    applies: (_, node) => node.isRunning && !isAwake(node),
    perform: (_, node) => void (node.process!.isPaused = false),
  },
  cut: {
    words: "% is cut off",
    applies: (judged, node) => node.isRunning && !judged.isCutOff(node),
    perform: (judged, node) => judged.cutOff(node),
  },
  heal: {
    words: "% is connected again",
    applies: (judged, node) => judged.hasCutLink(node),
    perform: (judged, node) => judged.heal(node),
  },
  failover: {
    words: "% gets CLUSTER FAILOVER",
    applies: (_, node) => isAwake(node) && !node.isMaster,
    perform: (_, node) => failOver(node),
  },
  drop: {
    words: "the replication link of % drops",
    applies: (judged, node) => replicationLinksOf(judged, node).length > 0,
    perform: (judged, node) => replicationLinksOf(judged, node).forEach((socket) => socket.reset()),
  },
  lose: {
    words: "% restarts with an empty disk",
    applies: () => true,
    perform(judged, node) {
      judged.destroy(node);
      node.startEmptyNode();
    },
  },
  old: {
    words: "% restarts with an earlier copy of its disk",
    applies: (judged, node) => judged.earlierDisks.has(node),
    perform(judged, node) {
      node.replaceDisk(judged.earlierDisks.get(node));
      node.start();
    },
  },
  truncate: {
    words: "% restarts with a truncated AOF",
    applies: (_, node) => hasAof(node),
    perform(_, node) {
      node.truncateAof();
      node.start();
    },
  },
  hang: {
    words: "the disk of % hangs",
    applies: (_, node) => node.isRunning && node.volume.hangsForMs === 0,
    perform: (judged, node) => node.volume.hang(judged.stallMs),
  },
  bar: {
    words: "% gets cluster-replica-no-failover yes",
    applies: (_, node) => isAwake(node) && !node.isMaster && !isBarred(node),
    perform: (_, node) => bar(node, "yes"),
  },
  unbar: {
    words: "% gets cluster-replica-no-failover no",
    applies: (_, node) => isAwake(node) && isBarred(node),
    perform: (_, node) => bar(node, "no"),
  },
  forget: { words: "the replica % is removed and forgotten", applies: isReplica, perform: forget },
} satisfies Record<string, Action>;

const CLUSTER_ACTIONS = {
  short: {
    words: `${SHORT_WAIT_MS} ms pass`,
    applies: () => true,
    perform: ({ cluster }) => cluster.sim.sleep(SHORT_WAIT_MS),
  },
  long: {
    words: `${LONG_WAIT_MS} ms pass`,
    applies: () => true,
    perform: ({ cluster }) => cluster.sim.sleep(LONG_WAIT_MS),
  },
  add: {
    words: "n4 joins as a replica",
    applies: (judged) => judged.hasWriter && !judged.servers.has("n4"),
    perform: addReplica,
  },
  "voter-failover": {
    words: "the replica of a voter gets CLUSTER FAILOVER",
    applies: (judged) => voterOf(judged, "master") !== undefined && voterOf(judged, "replica") !== undefined,
    perform: (judged) => failOver(voterOf(judged, "replica")!),
  },
  "voter-crash": {
    words: "a voter with a replica crashes",
    applies: (judged) => voterOf(judged, "master") !== undefined && voterOf(judged, "replica") !== undefined,
    perform: (judged) => voterOf(judged, "master")!.kill(),
  },
  grow: { words: "n8 and n9 join as masters", applies: (judged) => !judged.servers.has("n8"), perform: grow },
  shrink: {
    words: "n8 and n9 give their slots away and are removed",
    applies: (judged) => judged.servers.get("n8")?.isRunning === true,
    perform: shrink,
  },
} satisfies Record<string, Action>;

const SEVER: Action = {
  words: "the link between % and % is cut",
  applies: (judged, a, b) => a.isRunning && b.isRunning && !judged.isCut(a, b),
  perform: (judged, a, b) => judged.cutLink(a, b),
};

const ACTIONS = { ...NODE_ACTIONS, ...CLUSTER_ACTIONS, sever: SEVER };
const NODES = ["n1", "n2", "n3", "n4"] as const;
const LINKS = ["n1-n2", "n1-n3", "n2-n3", "n1-n4", "n1-n6", "n2-n6", "n3-n6"] as const;

type ActionName = keyof typeof ACTIONS;
export type Event =
  | `${keyof typeof NODE_ACTIONS}:${(typeof NODES)[number]}`
  | `sever:${(typeof LINKS)[number]}`
  | keyof typeof CLUSTER_ACTIONS;

export const actionOf = (event: Event) => event.split(":")[0] as ActionName;
export const nodesOf = (event: Event): string[] => event.split(":")[1]?.split("-") ?? [];

/** True for the faults that stop or isolate one node, and take no time. */
export const isOutage = (event: Event): boolean =>
  ["crash", "power", "freeze", "cut"].includes(actionOf(event));
export const isWait = (event: Event): boolean => event === "short" || event === "long";

const ALL_EVENTS = [
  ...NODES.flatMap((node) => Object.keys(NODE_ACTIONS).map((action) => `${action}:${node}`)),
  ...LINKS.map((link) => `sever:${link}`),
  ...Object.keys(CLUSTER_ACTIONS),
] as Event[];
const CORE_ACTIONS = new Set<ActionName>([
  "crash",
  "restart",
  "freeze",
  "thaw",
  "cut",
  "heal",
  "failover",
  "long",
]);

/** The sets of events from which a sweep builds its sequences. */
export const EVENTS = {
  all: ALL_EVENTS,
  core: ALL_EVENTS.filter((event) => CORE_ACTIONS.has(actionOf(event))),
} as const;

export type EventSet = keyof typeof EVENTS;

export const inWords = (event: Event): string =>
  nodesOf(event).reduce((words, node) => words.replace("%", node), ACTIONS[actionOf(event)].words);

const serversOf = (judged: JudgedCluster, event: Event) =>
  nodesOf(event).map((name) => judged.servers.get(name)!);

/** No event applies to a node that has not joined yet, or that has lost its identity. */
export function applies(judged: JudgedCluster, event: Event): boolean {
  const action: Action = ACTIONS[actionOf(event)];
  const nodes = serversOf(judged, event);
  const exists = (node: Server): boolean =>
    judged.cluster.servers.includes(node) && !judged.destroyed.has(node);
  return nodes.every(exists) && action.applies(judged, ...nodes);
}

/** Resolves to false if a node has rejected a command, so that the event had no effect. */
export async function perform(judged: JudgedCluster, event: Event): Promise<boolean> {
  const action: Action = ACTIONS[actionOf(event)];
  judged.cluster.sim.note(`* event: ${inWords(event)}`);
  return (await action.perform(judged, ...serversOf(judged, event))) !== false;
}
