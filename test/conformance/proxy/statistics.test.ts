// Compares the statistics that the proxy and Twemproxy serve on `stats_port`. Both must report the same field
// names, and the same values after the same events.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasNutcracker, startNutcracker } from "../../support/proxy/nutcracker.ts";
import { freePort } from "../../support/ports.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();

interface Stats {
  readonly [name: string]: number | string | Stats;
}

async function fetchStats(statsPort: number): Promise<Stats> {
  const client = await Client.open(statsPort);
  return JSON.parse((await client.untilClosed()).toString()) as Stats;
}

/** Flattens the statistics into pairs of a dotted path, such as `pool.shard-0.requests`, and a value. */
const flatten = (stats: Stats, path = ""): (readonly [string, number | string])[] =>
  Object.entries(stats).flatMap(([name, value]) =>
    typeof value === "object" ? flatten(value, `${path}${name}.`) : [[path + name, value] as const],
  );

/** Sums a counter over the pool and its shards. */
const sumOf = (stats: ReadonlyMap<string, number | string>, counter: string): number =>
  [...stats].reduce((sum, [name, value]) => (name.endsWith(`.${counter}`) ? sum + Number(value) : sum), 0);

test.skipIf(!hasNutcracker)(
  "stats_port reports the same fields and values as Twemproxy",
  async () => {
    const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
    const statsPort = await freePort();
    const settings = { servers: serverLines(shards), preconnect: true };
    const [theirs, ours] = await Promise.all([
      startNutcracker(scope, [settings]),
      startProxy(scope, { ...settings, stats_port: statsPort }),
    ]);
    const proxies = [
      { port: theirs.ports[0]!, statsPort: theirs.statsPort, pool: "pool0." },
      { port: ours.port, statsPort, pool: "pool." },
    ];
    const readBothStats = (): Promise<Map<string, number | string>[]> =>
      Promise.all(
        proxies.map(async (proxy) => {
          const all = flatten(await fetchStats(proxy.statsPort));
          return new Map(all.map(([name, value]) => [name.replace(proxy.pool, "pool."), value]));
        }),
      );
    // The baseline must include all startup traffic: the preconnected links, the readiness probe of
    // startNutcracker, which Twemproxy publishes with a delay, and the HELLO and COMMAND requests of slotmesh.
    const [first, second] = await eventually(async () => {
      const both = await readBothStats();
      const hasStarted =
        both.every((stats) => sumOf(stats, "server_connections") === shards.length) &&
        sumOf(both[0]!, "client_eof") === 1 &&
        sumOf(both[1]!, "responses") === shards.length + 1;
      return hasStarted && both;
    }, "both proxies report their startup traffic");
    expect([...second!.keys()].toSorted()).toEqual([...first!.keys()].toSorted());

    const before = [first!, second!];
    /**
     * Returns each proxy's counter changes since the start. Omits `client_connections` and `fragments`, which
     * the two proxies count differently.
     */
    const changes = async (): Promise<string[][]> =>
      (await readBothStats()).map((now, i) =>
        [...now]
          .filter(([name]) => name.startsWith("pool.") && !/client_connections|fragments/.test(name))
          .flatMap(([name, value]) => {
            const change = Number(value) - Number(before[i]!.get(name));
            return change === 0 ? [] : [`${name} ${change}`];
          })
          .toSorted(),
      );
    /**
     * Polls until both proxies report the same counter changes, and one of the changes starts with
     * `expected`. Polling is needed because Twemproxy updates its statistics with a delay.
     */
    const untilSameChanges = async (expected: string): Promise<void> => {
      let last: string[][] = [];
      const isSame = async (): Promise<boolean> => {
        last = await changes();
        return last[0]!.some((line) => line.startsWith(expected)) && last[0]!.join() === last[1]!.join();
      };
      await eventually(isSame).catch(() => {
        throw new Error(`${expected}: ${last.join("; slotmesh: ")}`);
      });
    };
    const clients = await Promise.all(proxies.map(({ port }) => Client.open(port)));
    for (const client of clients) {
      for (const key of "abcdefgh") await client.ok("SET", key, 1);
      await client.must("MGET", ..."abcdefgh");
      client.finish();
      await client.closed;
    }
    await untilSameChanges("pool.client_eof 1");
    const invalidClients = await Promise.all(proxies.map(({ port }) => Client.open(port)));
    for (const invalidClient of invalidClients) {
      invalidClient.write("*1\r\n!nonsense\r\n");
      await invalidClient.closed;
    }
    await untilSameChanges("pool.client_err 1");
    process.kill(shards[0]!.child.pid, "SIGSTOP");
    const waitingClients = await Promise.all(proxies.map(({ port }) => Client.open(port)));
    const pendingReplies = waitingClients.map((client) =>
      [..."abcdefgh"].map((key) => client.reply("GET", key)),
    );
    await untilSameChanges("pool.shard-0.out_queue_bytes");
    process.kill(shards[0]!.child.pid, "SIGCONT");
    await Promise.all(pendingReplies.flat());
    for (const shard of shards) await (await shard.connect()).must("CLIENT", "KILL", "TYPE", "normal");
    await untilSameChanges("pool.shard-0.server_eof 1");
    for (const client of waitingClients) client.close();
  },
  // Longer than the timeout of `eventually`, so that a failure prints the counters that differ.
  60_000,
);
