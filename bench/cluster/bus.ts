// What does it cost a node to stay in touch? A cluster is simulated, what one of its nodes says is noted message by message,
// and both formats of the bus then write and read all of it. A node hears as much as it says.
import { fileURLToPath } from "node:url";
import type { GossipEntry, Header, NodeId } from "../../src/cluster/bus/message.ts";
import { isInHandshake } from "../../src/cluster/node.ts";
import { DEFAULT_OPTIONS } from "../../src/cluster/options.ts";
import type { Costs, Order, Said, Stretch } from "./bus-replay.ts";
import { acquainted, type Node, sizesOr } from "./large-cluster.ts";
import { compact, type Findings, median, type Options, type Table, times } from "../report.ts";

const SIZES = [6, 100, 300];
const NODE_TIMEOUT_MS = 15_000;
/** A failure takes longer than the node timeout to be seen, and the new master a moment to be known. */
const SECONDS = 20;
/** How often all is written and read in a round; with more nodes there is more of it. */
const repeatsFor = (size: number): number => Math.ceil(5000 / Math.max(size, 100));

/** Lets a cluster live for a while, one thing after another, and notes what its first node says. */
function record(size: number, seconds: number): Omit<Order, "runs"> {
  const cluster = acquainted(size, NODE_TIMEOUT_MS);
  const [speaker, victim] = cluster.nodes as [Node, Node];
  const { state } = speaker.machine;
  const everybody = new Map<NodeId, GossipEntry>();
  let header: Header | undefined;
  let said: Said[] = [];
  speaker.listener = (link, message, isOffer) => {
    const node = state.links.get(link)?.node;
    // As link-codec.ts has it: strangers are told nothing that both would have to remember.
    said.push({ link, message, inRedisFormat: isOffer || node === undefined || isInHandshake(node) });
    header = message.header;
    if ("gossip" in message.body) for (const entry of message.body.gossip) everybody.set(entry.id, entry);
  };
  const stretch = (name: string): Stretch => {
    said = [];
    cluster.run(seconds * 1000);
    return { name, said };
  };
  const links = [...speaker.ends.keys()];
  const idle = stretch("idle");
  // A link that has been up for long has told something of everybody.
  const body = { type: "pong", gossip: [...everybody.values()], extensions: {} } as const;
  const before = links.map((link) => ({ link, message: { header: header!, body }, inRedisFormat: false }));
  const { ip } = cluster.start();
  const { port, busPort } = DEFAULT_OPTIONS;
  cluster.ask(speaker, { type: "meet", ip, port, busPort });
  const joining = stretch("one joins");
  cluster.kill(victim);
  return { before, stretches: [idle, joining, stretch("a master fails")] };
}

/** Has both formats carry it all, over and over, in a process that is as empty as a node's is of other nodes. */
async function replay(order: Order): Promise<readonly Costs[]> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly Costs[]>();
  const replayer = Bun.spawn([process.execPath, fileURLToPath(new URL("bus-replay.ts", import.meta.url))], {
    serialization: "advanced",
    ipc: (message) => resolve(message as readonly Costs[]),
    onExit: (_, code) => reject(new Error(`the replay ended with ${code}`)),
  });
  replayer.send(order);
  try {
    return await promise;
  } finally {
    replayer.kill();
  }
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const seconds = isQuick ? 3 : SECONDS;
  const tables: Table[] = [];
  const figures: Record<string, number> = {};
  for (const size of isQuick ? SIZES.slice(0, 1) : sizesOr(SIZES)) {
    const recorded = record(size, seconds);
    const runs = await replay({ ...recorded, runs: rounds * repeatsFor(size) });
    const perSecond = (value: number): number => value / seconds;
    const rows = recorded.stretches.map(({ name, said }, i) => {
      const [redis, ours] = ([0, 1] as const).map((format) => ({
        bytes: perSecond(runs[0]![format][i]!.bytes),
        us: perSecond(median(runs.map((each) => each[format][i]!.us))),
      }));
      figures[`bus.${size}.${name}.bytes`] = ours!.bytes / redis!.bytes;
      figures[`bus.${size}.${name}.time`] = ours!.us / redis!.us;
      return [
        name,
        perSecond(said.length).toFixed(1),
        compact(redis!.bytes),
        compact(ours!.bytes),
        times(ours!.bytes / redis!.bytes),
        compact(redis!.us),
        compact(ours!.us),
        times(ours!.us / redis!.us),
      ];
    });
    tables.push({
      title: `bus of ${size} nodes, each second and node`,
      note: `${seconds} simulated seconds each, node timeout ${NODE_TIMEOUT_MS / 1000} s; processor time is that of writing and reading frames`,
      columns: ["", "messages", "bytes, Redis's", "compact", "", "µs, Redis's", "compact", ""],
      rows,
    });
  }
  return { tables, figures };
}
