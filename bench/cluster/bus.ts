// Benchmark: bytes and CPU time that one node spends on the cluster bus. It simulates a cluster, records
// every message that one node sends, and replays the messages through Redis's frame format and slotmesh's
// compact format. A node receives about as much as it sends, so the replay both encodes and decodes each
// message.
import { fileURLToPath } from "node:url";
import type { GossipEntry, Header, NodeId } from "../../src/cluster/bus/message.ts";
import { isInHandshake } from "../../src/cluster/node.ts";
import { DEFAULT_OPTIONS } from "../../src/cluster/options.ts";
import type { Costs, ReplayJob, SentMessage, Phase } from "./bus-replay.ts";
import { createConverged, type Node, sizesOr } from "./large-cluster.ts";
import { compact, type Findings, median, type Options, type Table, times } from "../report.ts";

const SIZES = [6, 100, 300];
const NODE_TIMEOUT_MS = 15_000;
/** Length of each phase. It must cover the node timeout and the failover that follows. */
const SECONDS = 20;
/** Returns the number of replays per round. Larger clusters have more messages and need fewer replays. */
const repeatsFor = (size: number): number => Math.ceil(5000 / Math.max(size, 100));

/** Records the first node's messages in three phases: idle, a node joins, a master fails. */
function record(size: number, seconds: number): Omit<ReplayJob, "runs"> {
  const cluster = createConverged(size, NODE_TIMEOUT_MS);
  const [sender, victim] = cluster.nodes as [Node, Node];
  const { state } = sender.machine;
  const gossipEntries = new Map<NodeId, GossipEntry>();
  let header: Header | undefined;
  let messages: SentMessage[] = [];
  sender.listener = (link, message, isOffer) => {
    const node = state.links.get(link)?.node;
    // A link starts in Redis's format and switches to the compact format once the peer is known to support
    // it. As in link-codec.ts, two kinds of message therefore use Redis's format: the message that announces
    // support for the compact format (`isOffer`), and any message to an unknown peer.
    messages.push({ link, message, inRedisFormat: isOffer || node === undefined || isInHandshake(node) });
    header = message.header;
    if ("gossip" in message.body) for (const entry of message.body.gossip) gossipEntries.set(entry.id, entry);
  };
  const recordPhase = (name: string): Phase => {
    messages = [];
    cluster.run(seconds * 1000);
    return { name, messages };
  };
  const links = [...sender.ends.keys()];
  const idle = recordPhase("idle");
  // The compact format sends a node's ID, address and flags only once per link, unless they change. Build
  // warm-up messages that send these details for every node over every link, so that the replay measures
  // links that have been open for a long time.
  const body = { type: "pong", gossip: [...gossipEntries.values()], extensions: {} } as const;
  const before = links.map((link) => ({ link, message: { header: header!, body }, inRedisFormat: false }));
  const { ip } = cluster.start();
  const { port, busPort } = DEFAULT_OPTIONS;
  cluster.ask(sender, { type: "meet", ip, port, busPort });
  const joining = recordPhase("one joins");
  cluster.kill(victim);
  return { before, phases: [idle, joining, recordPhase("a master fails")] };
}

/**
 * Replays the messages in a child process, so that the simulated cluster's heap does not affect the timing.
 */
async function replay(job: ReplayJob): Promise<readonly Costs[]> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly Costs[]>();
  const replayer = Bun.spawn([process.execPath, fileURLToPath(new URL("bus-replay.ts", import.meta.url))], {
    serialization: "advanced",
    ipc: (message) => resolve(message as readonly Costs[]),
    onExit: (_, code) => reject(new Error(`the replay process exited with code ${code}`)),
  });
  replayer.send(job);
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
    const rows = recorded.phases.map(({ name, messages }, i) => {
      const [redis, ours] = ([0, 1] as const).map((format) => ({
        bytes: perSecond(runs[0]![format][i]!.bytes),
        us: perSecond(median(runs.map((each) => each[format][i]!.us))),
      }));
      figures[`bus.${size}.${name}.bytes.ratio`] = redis!.bytes / ours!.bytes;
      figures[`bus.${size}.${name}.time.ratio`] = redis!.us / ours!.us;
      return [
        name,
        perSecond(messages.length).toFixed(1),
        compact(redis!.bytes),
        compact(ours!.bytes),
        times(redis!.bytes / ours!.bytes),
        compact(redis!.us),
        compact(ours!.us),
        times(redis!.us / ours!.us),
      ];
    });
    tables.push({
      title: `cluster bus with ${size} nodes, per node and second`,
      note: `${seconds} simulated seconds per row, node timeout ${NODE_TIMEOUT_MS / 1000} s; µs = CPU time to encode and decode frames`,
      columns: ["", "messages", "bytes, Redis's", "compact", "ratio", "µs, Redis's", "compact", "ratio"],
      rows,
    });
  }
  return { tables, figures };
}
