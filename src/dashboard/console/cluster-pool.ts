// Runs a console command through a pool of the proxy. The monitor lists the nodes, so only members receive credentials.
// Each line has connections of its own, and the pool has none between lines.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { addressText } from "../../client/address.ts";
import type { Target } from "../../client/resp-client.ts";
import { InnerClient, InnerRouter } from "../../proxy/inner/client.ts";
import { ListedNode, ListedShards } from "../../proxy/inner/listed-shards.ts";
import type { ShardLink } from "../../proxy/upstream/link.ts";
import type { ConnectionProfile } from "../../proxy/upstream/profile.ts";
import { ignoreReply } from "../../proxy/upstream/reply-collector.ts";
import type { ProxyShard } from "../../proxy/upstream/shard.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { ConnectableNode, Monitor } from "../polling/monitor.ts";
import { servesKeys } from "../polling/snapshot.ts";
import { type Exchange, untilReply } from "./exchange.ts";

type Nodes = readonly ConnectableNode[];
type NodeSource = Pick<Monitor, "nodes">;

export interface PoolExchange extends Exchange {
  /** See `InnerClient.run`. */
  readonly slot: number | undefined;
  /** Called with the name of each further node that the request reaches. */
  onRedirect(name: string): void;
}

class MonitoredNode extends ListedNode {
  listed!: ConnectableNode;

  override get connectOptions(): Target {
    return this.listed.target;
  }
}

/** Lasts as long as its monitor, because a cursor of SCAN depends on when the slots have moved. */
class MonitoredShards extends ListedShards<MonitoredNode> {
  /** Numbers of all lines so far, and of the unfinished ones. */
  lineCount = 0;
  runningCount = 0;

  constructor(private readonly monitor: NodeSource) {
    super();
  }

  update(nodes: Nodes): void {
    const known = new Map(this.nodes.map((node) => [node.name, node]));
    const owners = Array.from<MonitoredNode | undefined>({ length: SLOT_COUNT });
    const members = nodes.map((listed) => {
      const { host, port, slots, target } = listed;
      const name = addressText({ host, port });
      const node = known.get(name) ?? new MonitoredNode({ host, port });
      known.delete(name);
      node.listed = listed;
      node.address = target;
      if (servesKeys(listed)) for (const { start, end } of slots) owners.fill(node, start, end + 1);
      return node;
    });
    for (const departed of known.values()) departed.close();
    this.list(members, owners);
  }

  async syncMasters(): Promise<void> {
    const nodes = await this.monitor.nodes();
    if (nodes.length > 0 && this.runningCount > 0) this.update(nodes);
  }

  /** Without an address, a late query of a cancelled line cannot connect again. */
  override stop(): void {
    for (const node of this.nodes) node.address = undefined;
    super.stop();
  }

  refreshTopology(): void {
    void this.syncMasters();
  }
}

class LineRouter extends InnerRouter {
  constructor(
    parts: ConstructorParameters<typeof InnerRouter>,
    private readonly options: PoolExchange,
  ) {
    super(...parts);
  }

  override sendOn(...request: Parameters<InnerRouter["sendOn"]>): void {
    const [links, index] = request;
    this.#sendPrefixes(links[index]!);
    super.sendOn(...request);
  }

  override sharedLinkTo(shard: ProxyShard): ShardLink {
    this.options.onRedirect((shard as MonitoredNode).listed.name);
    return this.#sendPrefixes(super.sharedLinkTo(shard));
  }

  #sendPrefixes(link: ShardLink): ShardLink {
    for (const prefix of this.options.prefixes) link.send(ignoreReply, encodeRequest(prefix));
    return link;
  }
}

const sets = new WeakMap<NodeSource, MonitoredShards>();

/** Like `exchange`, for the whole cluster. */
export async function exchangeOnPool(
  monitor: NodeSource,
  nodes: Nodes,
  options: PoolExchange,
): Promise<string> {
  const { request, database, maxReplyBytes, signal, slot } = options;
  signal.throwIfAborted();
  const set = sets.getOrInsertComputed(monitor, () => new MonitoredShards(monitor));
  set.update(nodes);
  const { username, password } = nodes[0]!.target;
  const login = { id: ++set.lineCount, username, password, isReleased: false };
  const profile: ConnectionProfile = { protocol: 2, database, login };
  const client = new InnerClient(set, profile, (...parts) => new LineRouter(parts, options), maxReplyBytes);
  set.runningCount++;
  try {
    return await untilReply(client.run(encodeRequest(request), slot), options);
  } finally {
    client.close();
    set.release(profile);
    login.isReleased = true;
    if (--set.runningCount === 0) set.stop();
  }
}
