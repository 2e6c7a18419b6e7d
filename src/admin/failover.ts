// Manual failovers, in a cluster (`slotmesh failover`) and in a Sentinel set.
import { count } from "../base/numbers.ts";
import type { CommandLink } from "../client/command-link.ts";
import { ignoreErrorReply, OperatorError } from "../client/errors.ts";
import { pollUntil } from "../io/time/polling.ts";
import type { Info } from "../resp/info-fields.ts";
import type { Health } from "./health/health.ts";
import { measureHealth } from "./health/measure.ts";
import { findNode, isAlive, type LiveCluster, namesOf } from "./live-cluster.ts";
import { countSlots, type NodeLine, viewOf } from "./node-view.ts";
import type { OperatorUi } from "./operator-ui.ts";
import { requirePinningOf } from "./pinned/guards.ts";
import { healthInfoOf } from "./placement/sync.ts";
import { requireTypesOf } from "./type-support.ts";

/** The nodes themselves abort a manual failover after five seconds. */
const CLUSTER_WAIT = { intervalMs: 10, timeoutMs: 6000 };
const SENTINEL_WAIT = { intervalMs: 10, timeoutMs: 30_000 };
const HEALTH_POLL_INTERVAL_MS = 100;

const interruptMessage = (): string => "Interrupted. The failover continues in the background.";

/** Runs CLUSTER FAILOVER on a replica. Returns false if the replica is not promoted in time. */
export async function promote(replica: Pick<CommandLink, "ask">): Promise<boolean> {
  await replica.ask("CLUSTER", "FAILOVER");
  const isMaster = async (): Promise<boolean> => (await viewOf(replica)).myself.masterId === undefined;
  return (await pollUntil(isMaster, CLUSTER_WAIT)) ?? false;
}

const isPreparing = (health: Health | undefined): boolean =>
  health?.problem?.kind === "indexing" || health?.isWarmingUp === true;

/** @param options.node the replica to promote, as the user typed it */
export async function failover(
  cluster: LiveCluster,
  options: { readonly node: string },
  ui: OperatorUi,
): Promise<void> {
  const nodes = (await cluster.untilAgreed()).nodes;
  const nameOf = namesOf(nodes);
  const replica = await findNode(nodes, options.node);
  const master = masterToReplace(replica, nodes);
  const [name, masterName] = [nameOf(replica.id), nameOf(master.id)];
  await requireTypesOf(await cluster.connectTo(master), await cluster.connectTo(replica));
  await requirePinningOf(cluster.node(master.id), cluster.node(replica.id));
  const readHealth = async (): Promise<Health> => {
    const readReplica = (): Promise<Info> => healthInfoOf(cluster, replica);
    return await measureHealth(await readReplica(), await healthInfoOf(cluster, master), readReplica);
  };
  // A user that may not run INFO can still fail over.
  const tryReadHealth = (): Promise<Health | undefined> => readHealth().catch(ignoreErrorReply);
  const { problem, isWarmingUp } = (await tryReadHealth()) ?? {};
  const isIndexing = problem?.kind === "indexing";
  const plan = [
    ...(isIndexing ? [`${name} finishes building its search indexes`] : []),
    ...(isWarmingUp ? [`${name} finishes warming up`] : []),
    `${masterName} pauses writes until ${name} has received all of them`,
    `${name} becomes the master of ${count(countSlots(master.slots), "slot")}`,
    `${masterName} becomes a replica of ${name}`,
    ...(problem === undefined || isIndexing ? [] : [`Warning: ${name} ${problem.text}.`]),
  ];
  if (!(await ui.confirm(plan.join("\n"), `Promote ${name}?`))) return;
  while (isPreparing(await tryReadHealth())) await cluster.pause(HEALTH_POLL_INTERVAL_MS);
  ui.interruptMessage = interruptMessage;
  if (!(await promote(await cluster.connectTo(replica)))) {
    const cause = problem === undefined || isIndexing ? `see the log of ${name}` : `${name} ${problem.text}`;
    throw new OperatorError(`${name} was not promoted, and ${masterName} is still the master: ${cause}`);
  }
  if ((await findNode((await cluster.untilAgreed()).nodes, replica.id)).masterId !== undefined)
    throw new OperatorError(`${name} was promoted, but is a replica again: see its log`);
  ui.printLine(`${name} was promoted to master.`);
}

function masterToReplace(replica: NodeLine, nodes: readonly NodeLine[]): NodeLine {
  const nameOf = namesOf(nodes);
  const name = nameOf(replica.id);
  if (!isAlive(replica)) throw new OperatorError(`${name} is down`);
  const master = nodes.find(({ id }) => id === replica.masterId);
  if (master === undefined) {
    const names = nodes
      .filter((line) => line.masterId === replica.id && isAlive(line))
      .map(({ id }) => nameOf(id));
    throw new OperatorError(
      names.length === 0
        ? `${name} is a master without a running replica to promote`
        : `${name} is a master; name the replica to promote: ${names.join(" or ")}`,
    );
  }
  if (!isAlive(master))
    throw new OperatorError(`a manual failover needs the master, and ${nameOf(master.id)} is down`);
  if (master.slots.length === 0) throw new OperatorError(`${nameOf(master.id)} has no slots to fail over`);
  return master;
}

export async function sentinelFailover(
  sentinel: CommandLink,
  masterName: string,
  ui: OperatorUi,
): Promise<void> {
  const masterAddress = async (): Promise<string> =>
    [await sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName)].flat().join(":");
  const old = await masterAddress();
  const plan = [
    `A sentinel promotes the best replica of ${masterName}`,
    `${old} becomes a replica, and loses the writes that it accepts in the meantime`,
  ];
  if (!(await ui.confirm(plan.join("\n"), `Fail over ${masterName}?`))) return;
  ui.interruptMessage = interruptMessage;
  await sentinel.ask("SENTINEL", "FAILOVER", masterName);
  if (!(await pollUntil(async () => (await masterAddress()) !== old, SENTINEL_WAIT)))
    throw new OperatorError(
      `no replica has been promoted yet: see the log of sentinel ${sentinel.target.port}`,
    );
  ui.printLine(`${await masterAddress()} was promoted to master.`);
}
