// The fault that follows a partition: TCP's retransmission backoff keeps one replication connection silent, while
// the cluster bus and new connections work. `cluster-write-acks` prevents a loss through the stale replica, so the
// data would not reveal it. This fault therefore checks the two promises of docs/operators/failover.md directly.
import { eventually } from "../eventually.ts";
import { type ClusterNode, type HostGroup, SETTLE_MS } from "../hosts/host-group.ts";
import { parseInfo } from "../info.ts";
import type { FaultContext } from "./faults.ts";
import type { Address } from "./routed-client.ts";

async function readPosition(group: HostGroup, node: Address): Promise<{ replId: string; offset: number }> {
  const info = parseInfo(String(await group.must(node, "INFO", "replication")));
  return { replId: info.get("master_replid")!, offset: Number(info.get("master_repl_offset")) };
}

/** Silences the link of one of the master's replicas. Returns that replica, or undefined if it has no link. */
async function silenceOneLink({ group, relay, random }: FaultContext): Promise<ClusterNode[] | undefined> {
  const nodes = await group.nodes();
  const master = random.pick(nodes.filter(({ hasSlots }) => hasSlots));
  // Both replies list the replicas in the order of their connections.
  const links = String(await group.must(master, "CLIENT", "LIST", "TYPE", "replica"));
  const [, , replicas] = (await group.must(master, "ROLE")) as [string, number, string[][]];
  const [, clientPort] = / addr=[\d.]+:(\d+)/.exec(links) ?? [];
  const replica = nodes.find(
    ({ host, port }) => host === replicas[0]?.[0] && port === Number(replicas[0][1]),
  );
  return replica !== undefined && relay.silence(master, Number(clientPort)) ? [master, replica] : undefined;
}

export async function silenceReplicationLink(context: FaultContext): Promise<void> {
  const { group, relay } = context;
  const [master, replica] = (await eventually(() => silenceOneLink(context), SETTLE_MS)) as [
    ClusterNode,
    ClusterNode,
  ];
  const host = group.hosts.find(({ site }) => site.address === replica.host)!;
  const name = `the replica ${replica.host}:${replica.port}`;
  const start = await readPosition(group, master);
  const readNewer = async () => {
    const position = await readPosition(group, master);
    return position.offset !== start.offset && position;
  };
  // The replica cannot receive this offset over the silent connection.
  const target = await eventually(readNewer, SETTLE_MS, "the master has a new write");

  let staleText: string | undefined;
  const hasCaughtUp = async (): Promise<boolean> => {
    const { status } = await host.probe("/ready");
    const { replId, offset } = await readPosition(group, replica);
    const isBehind = replId === target.replId && offset < target.offset;
    if (isBehind && status === 200)
      staleText = `${host.site.name} is ready although ${name} is ${target.offset - offset} bytes behind its master`;
    return !isBehind || staleText !== undefined;
  };
  await eventually(hasCaughtUp, SETTLE_MS, `${name} replaces its silent link and catches up`);
  if (staleText !== undefined) throw new Error(staleText);
  relay.heal();
}
