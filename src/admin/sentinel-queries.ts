// Queries sentinels about the masters that they monitor: whether discovery is complete, and which servers are
// masters and replicas.
import { type CommandLink, tryQuery } from "../client/command-link.ts";
import type { Target } from "../client/resp-client.ts";
import { pollUntilMet } from "../io/time/polling.ts";
import { fieldsOf, type ReplyValue } from "../resp/reply-reader.ts";

const POLL_MS = 20;

/** The fields that a sentinel reports about a master, a replica or another sentinel. */
export type Instance = ReadonlyMap<string, ReplyValue>;

/** The ports of a master and its replicas. */
export interface ReplicationGroup {
  readonly master: number;
  readonly replicas: readonly number[];
}

/** Replication groups by master name. */
export type ReplicationGroups = ReadonlyMap<string, ReplicationGroup>;

/**
 * Waits until each sentinel sees every master as up, with all its replicas, and knows all other sentinels. On
 * timeout, rejects with an Error that describes the unmet condition.
 */
export async function untilSentinelsReady(
  links: readonly CommandLink[],
  names: readonly string[],
  replicas: number,
  timeoutMs: number,
): Promise<ReplicationGroups> {
  const check = async (): Promise<string | undefined> => {
    const results = await Promise.all(
      links.flatMap((link) => names.map((name) => checkSentinel(link, name, replicas, links.length - 1))),
    );
    return results.find((result) => result !== undefined);
  };
  const timeoutError = (unmet: string): Error => new Error(`the sentinels are not ready: ${unmet}`);
  await pollUntilMet(check, { intervalMs: POLL_MS, timeoutMs }, timeoutError);
  const [first] = links;
  if (first === undefined) throw new Error("there are no sentinels");
  return new Map(
    await Promise.all(names.map(async (name) => [name, await replicationGroupOf(first, name)] as const)),
  );
}

async function checkSentinel(
  link: CommandLink,
  name: string,
  replicas: number,
  others: number,
): Promise<string | undefined> {
  const master = await masterOf(link, name);
  const healthy = (await listInstances(link, "REPLICAS", name)).filter(
    (replica) => replica.get("flags") === "slave" && replica.get("master-link-status") === "ok",
  ).length;
  const knownSentinels = Number(master.get("num-other-sentinels"));
  const at = `sentinel ${link.target.port}`;
  if (master.get("flags") !== "master") return `${at} sees ${name} as ${master.get("flags")}`;
  if (healthy < replicas) return `${at} sees ${healthy} of ${replicas} replicas of ${name} as healthy`;
  if (knownSentinels < others) return `${at} knows ${knownSentinels} of ${others} other sentinels`;
  return undefined;
}

const masterOf = async (link: CommandLink, name: string): Promise<Instance> =>
  fieldsOf(await link.ask("SENTINEL", "MASTER", name));

/** @param request `MASTERS`, or `REPLICAS` or `SENTINELS` and a master's name */
export async function listInstances(
  link: CommandLink,
  ...request: readonly string[]
): Promise<readonly Instance[]> {
  const reply = await link.ask("SENTINEL", ...request);
  return Array.isArray(reply) ? reply.map(fieldsOf) : [];
}

/**
 * Returns the distinct ports that the sentinels report as the master. They differ during a failover. Skips
 * sentinels that do not answer.
 * @param isWanted selects the group among those with the `names`. Default: the first.
 */
export async function reportedMasters(
  sentinels: readonly Target[],
  names: readonly string[],
  isWanted: (group: ReplicationGroup) => boolean = () => true,
): Promise<number[]> {
  const readGroups = (link: CommandLink): Promise<ReplicationGroup[]> =>
    Promise.all(names.map((name) => replicationGroupOf(link, name)));
  const answers = await Promise.all(sentinels.map((target) => tryQuery(target, readGroups)));
  return [...new Set(answers.flatMap((groups) => groups?.find(isWanted)?.master ?? []))];
}

async function replicationGroupOf(link: CommandLink, name: string): Promise<ReplicationGroup> {
  const master = await masterOf(link, name);
  const ports = (await listInstances(link, "REPLICAS", name)).map((replica) => Number(replica.get("port")));
  return { master: Number(master.get("port")), replicas: ports.toSorted((a, b) => a - b) };
}
