// The fault that follows a partition: TCP's retransmission backoff keeps one replication connection silent, while
// the cluster bus and new connections work. `cluster-write-acks` prevents a loss through the stale replica, so the
// data would not reveal it. This fault therefore checks two promises of docs/operators/failover.md directly: the
// replica's host is not ready while the replica is behind, and the replica reconnects.
import { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { type Host, SETTLE_MS } from "../hosts/host-group.ts";
import { parseInfo } from "../info.ts";
import type { FaultContext } from "./faults.ts";
import { type Address, RoutedClient } from "./routed-client.ts";

/** The connections are open in advance, because the replica stays behind for only about two seconds. */
interface SilentLink {
  readonly master: RoutedClient;
  readonly replica: RoutedClient;
  readonly replicaHost: Host;
}

function readPosition(node: RoutedClient) {
  const read = async () => {
    const info = parseInfo(await node.must<string>("INFO", "replication"));
    const isLinked = info.get("master_link_status") === "up";
    return { replId: info.get("master_replid")!, offset: Number(info.get("master_repl_offset")), isLinked };
  };
  return eventually(read, SETTLE_MS, "a reply to INFO");
}

/** Silences a link that has finished its sync. Returns undefined if the chosen link has not. */
async function trySilence(
  scope: Scope,
  { group, relay, random }: FaultContext,
): Promise<SilentLink | undefined> {
  const connect = (node: Address): RoutedClient => {
    const client = new RoutedClient([node], group.access, SETTLE_MS);
    scope.defer(() => client.close());
    return client;
  };
  const nodes = await group.nodes();
  const masterNode = random.pick(nodes.filter(({ hasSlots }) => hasSlots));
  const master = connect(masterNode);
  const links = await master.must<string>("CLIENT", "LIST", "TYPE", "replica");
  const [, clientPort] = random.pick([...links.matchAll(/ addr=[\d.]+:(\d+)/g)]);
  const link = await relay.find(masterNode, Number(clientPort));
  const replicaHost = group.hosts.find(({ site }) => site === link?.source);
  const replicaNode = nodes.find(
    ({ host, masterId }) => host === replicaHost?.site.address && masterId === masterNode.id,
  );
  if (link === undefined || replicaHost === undefined || replicaNode === undefined) return undefined;
  const replica = connect(replicaNode);
  if (!(await readPosition(replica)).isLinked) return undefined;
  link.isSilenced = true;
  return { master, replica, replicaHost };
}

async function checkRecovery({ master, replica, replicaHost }: SilentLink): Promise<void> {
  const start = await readPosition(master);
  const readNewer = async () => {
    const position = await readPosition(master);
    return position.offset !== start.offset && position;
  };
  // The replica cannot receive this offset over the silent connection.
  const target = await eventually(readNewer, SETTLE_MS, "the master has a new write");
  const { name } = replicaHost.site;
  const readLag = async () => {
    const isReady = (await replicaHost.probe("/ready")).status === 200;
    const { replId, offset } = await readPosition(replica);
    // After a failover, the offsets are not comparable.
    const lagBytes = replId === target.replId ? Math.max(0, target.offset - offset) : 0;
    return (lagBytes === 0 || isReady) && lagBytes;
  };
  const lagBytes = await eventually(readLag, SETTLE_MS, `the replica on ${name} replaces its silent link`);
  if (lagBytes > 0) throw new Error(`${name} is ready although its replica is ${lagBytes} bytes behind`);
}

export async function silenceReplicationLink(context: FaultContext): Promise<void> {
  const scope = new Scope();
  scope.defer(() => context.relay.heal());
  try {
    await checkRecovery(await eventually(() => trySilence(scope, context), SETTLE_MS, "a replication link"));
  } finally {
    await scope.close();
  }
}
