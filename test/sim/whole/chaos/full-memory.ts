// Fills a shard's memory, and checks that its master can still do everything except add data.
import { slotOf } from "../../../support/load/slots.ts";
import type { Argument } from "../../../support/resp.ts";
import type { Cluster } from "../cluster.ts";
import { isError } from "../connection.ts";
import { hasAof } from "../judge/observations.ts";
import { Router } from "../router.ts";
import type { Server } from "../server.ts";

/** Each write adds about this much, until memory is full. Writes of the next size then fill the rest. */
const WRITE_SIZES = [120_000, 9000, 600];

/** Keys whose only purpose is to use memory. */
export class Ballast {
  readonly keys: string[] = [];
  /** The keys that `removeLast` has deleted. They stay in `keys`, because a failover can undo the deletion. */
  readonly removed = new Set<string>();
  readonly slot: number;

  /** @param tag a hash tag whose slot stays in its shard */
  constructor(
    private readonly cluster: Cluster,
    private readonly tag: string,
  ) {
    this.slot = slotOf(tag);
  }

  /** Writes until the master replies OOM, and returns the master. The cluster must be healthy. */
  async fill(): Promise<Server> {
    const { cluster } = this;
    const master = (await cluster.ownerOf(this.slot))!;
    await cluster.retry(master, "SET", `{${this.tag}}:probe`, 1); // waits for the in-sync replicas
    const { random } = cluster.sim;
    for (const size of WRITE_SIZES) {
      const someBytes = (): number => random.between(size / 2, size);
      const elements = Array.from({ length: 8 }, (_, i) => String(i).repeat(someBytes() / 8));
      for (const command of ["RPUSH", "HSET", "SADD"]) await this.#tryToAdd(master, command, ...elements);
      // Most of the data comes from SETRANGE, because its short request is cheap to simulate.
      while (await this.#tryToAdd(master, "SETRANGE", someBytes(), "x"));
      // The last write may have exceeded the limit, which would leave no room for smaller ones.
      if (size !== WRITE_SIZES.at(-1)) await this.removeLast(master, 1);
    }
    cluster.sim.note(`* the memory of ${master.name} is full`);
    return master;
  }

  /** Creates a key. Returns false if memory is full. */
  async #tryToAdd(master: Server, command: string, ...args: readonly Argument[]): Promise<boolean> {
    const key = `{${this.tag}}:ballast${this.keys.length}`;
    const reply = await master.call(command, key, ...args);
    if (!isError(reply)) this.keys.push(key);
    else if (!reply.startsWith("-OOM")) throw new Error(`filling ${master.name} ended with ${reply}`);
    return !isError(reply);
  }

  async removeLast(master: Server, count: number): Promise<void> {
    const keys = this.keys.slice(-count);
    await master.must("DEL", ...keys);
    for (const key of keys) this.removed.add(key);
  }

  /** Deletes the keys. Returns the problem if the shard does not accept that yet. */
  async remove(): Promise<string | undefined> {
    const router = new Router(this.cluster);
    const reply = await router.call(this.slot, "DEL", ...this.keys);
    router.close();
    if (isError(reply)) return `deleting keys on a full node gets ${reply}`;
    return undefined;
  }
}

/** Fills a healthy shard. Rejects unless its master reads, saves, feeds its replicas, restarts and deletes. */
export async function exerciseFullNode(cluster: Cluster, ballast: Ballast): Promise<void> {
  const firstIndex = ballast.keys.length;
  const master = await ballast.fill();
  const key = ballast.keys.slice(firstIndex).find((each) => !ballast.removed.has(each))!;
  const digest = await master.must("DEBUG", "DIGEST");
  const steps: (() => Promise<unknown>)[] = [
    () => master.must("DUMP", key),
    () => master.must("SCAN", 0, "COUNT", 1000),
    () => runInBackground(cluster, master, "BGSAVE", "rdb_last_bgsave_status"),
    () => runInBackground(cluster, master, "BGREWRITEAOF", "aof_last_bgrewrite_status"),
    () => restartShard(cluster, master),
  ];
  for (const step of cluster.sim.random.shuffle(steps)) await step();
  for (const server of cluster.shardOf(master))
    if ((await server.must("DEBUG", "DIGEST")) !== digest)
      throw new Error(`${server.name} does not have the data that filled ${master.name}`);
  await cluster.retry(master, "EXPIRE", key, 3600); // waits for the in-sync replicas
  if ((await master.must("DEL", key)) !== 1) throw new Error(`${master.name} has lost ${key}`);
}

async function runInBackground(
  { sim }: Cluster,
  server: Server,
  command: string,
  statusField: string,
): Promise<void> {
  const isIdle = async (): Promise<boolean> =>
    !/(in_progress|scheduled):1/.test(String(await server.must("INFO", "persistence")));
  const hasStarted = async (): Promise<boolean> => {
    const reply = await server.call(command);
    if (isError(reply) && !/in progress|child process/.test(reply))
      throw new Error(`${command} on ${server.name}: ${reply}`);
    return !isError(reply);
  };
  await sim.until(`${command} has started on ${server.name}`, hasStarted);
  await sim.until(`${command} has ended on ${server.name}`, isIdle);
  if ((await server.info("persistence"))[statusField] !== "ok")
    throw new Error(`${command} failed on the full node ${server.name}`);
}

/** Restarts the master from its files, and then its replicas, which need a full sync. */
async function restartShard(cluster: Cluster, master: Server): Promise<void> {
  const replicas = cluster.shardOf(master).filter((server) => server !== master);
  for (const replica of replicas) replica.kill();
  void master.call("SHUTDOWN", hasAof(master) ? "NOSAVE" : "SAVE", "NOW");
  await cluster.sim.until(`the full node ${master.name} has shut down`, () => !master.isRunning);
  await cluster.retry(master.start(), "DBSIZE");
  await master.must("DEBUG", "CHANGE-REPL-ID");
  for (const replica of replicas) replica.start();
  await cluster.untilHealthy();
}
