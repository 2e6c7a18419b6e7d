// Benchmark: the time for which a shard rejects writes after its master is killed, for slotmesh and
// redis-server. Log timestamps split that time into the steps of the failover.
import type { Scope } from "../../test/support/cleanup.ts";
import { Client } from "../../test/support/client.ts";
import { ClusterLoad } from "../../test/support/clusters/cluster-load.ts";
import {
  createWithCli,
  type NodeLine,
  untilAgreed,
  untilElectable,
  untilOk,
} from "../../test/support/cluster.ts";
import { tagsFor } from "../../test/support/load/slots.ts";
import { freePorts } from "../../test/support/ports.ts";
import { type Flags, type Server, startSlotmesh } from "../../test/support/servers.ts";
import { KINDS, type Start } from "../masters.ts";
import { withScope } from "../load.ts";
import { type Findings, median, type Options } from "../report.ts";

const NODE_TIMEOUT_MS = 2000;
const NODES = 6;
const KILLS_PER_ROUND = 7;
const FLAGS = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": NODE_TIMEOUT_MS,
  "repl-diskless-sync-delay": 0,
  "repl-ping-replica-period": 1,
  loglevel: "debug", // PFAIL is logged at this level
};
const SETS: readonly (readonly [name: string, start: Start, flags: Flags])[] = [
  ...KINDS.map(([name, start]) => [name, start, FLAGS] as const),
  ["slotmesh, cluster-fast-fail no", startSlotmesh, { ...FLAGS, "cluster-fast-fail": "no" }],
  // As in Redis, such a failover can lose writes.
  ["slotmesh, async-replication yes", startSlotmesh, { ...FLAGS, "async-replication": "yes" }],
];
/** Requests per second from each client of the background load. */
const LOAD_RATE = 200;

/** The steps of a failover, each with the text that a node logs at that step. */
const STEPS = [
  ["PFAIL", "possibly failing"],
  ["FAIL", "as failing (quorum reached)"],
  ["election", "Starting a failover election"],
  ["promoted", "Failover election won"],
] as const;

/** Returns the Unix time at which any of the servers first logged `text`, at or after `sinceMs`. */
function loggedAtMs(servers: readonly Server[], text: string, sinceMs: number): number {
  const times = servers.flatMap(({ child }) =>
    child.output
      .split("\n")
      .filter((line) => line.includes(text))
      .map((line) => Date.parse(/\d+ \w{3} \d{4} [\d:.]+/.exec(line)?.[0] ?? ""))
      .filter((atMs) => atMs >= sinceMs),
  );
  return Math.min(...times);
}

const isMaster = ({ flags }: NodeLine): boolean => flags.includes("master");

class Shards {
  #servers: Server[] = [];

  private constructor(
    private readonly scope: Scope,
    private readonly start: Start,
    private readonly flags: Flags,
  ) {}

  static async begin(scope: Scope, start: Start, flags: Flags): Promise<Shards> {
    const shards = new Shards(scope, start, flags);
    const ports = await freePorts(NODES);
    shards.#servers = await Promise.all(ports.map((port) => start(scope, flags, { port })));
    await createWithCli(shards.#servers, 1);
    const load = new ClusterLoad({ ports, rate: LOAD_RATE, nodesMayDie: true, seed: 1 });
    scope.defer(() => load.close());
    await load.start();
    return shards;
  }

  async #untilHealthy(): Promise<readonly NodeLine[]> {
    const ports = this.#servers.map(({ port }) => port);
    await untilOk(ports);
    const nodes = await untilAgreed(ports);
    await untilElectable(nodes.filter((node) => !isMaster(node)).map(({ port }) => port));
    return nodes;
  }

  /**
   * Kills a master, waits for the failover and restarts the killed node.
   * @returns milliseconds from the kill to each of `STEPS` and to the first successful write
   */
  async failOver(round: number): Promise<readonly number[]> {
    const nodes = await this.#untilHealthy();
    const masters = nodes.filter(isMaster);
    const master = masters[round % masters.length]!;
    const replica = nodes.find((node) => node.master === master.id)!;
    const [tag] = tagsFor([Number.parseInt(master.slots[0]!, 10)]);
    const client = await Client.open(replica.port);
    const index = this.#servers.findIndex(({ port }) => port === master.port);
    const { port, dir, child } = this.#servers[index]!;
    // Kill the master at a random point between two cluster bus PINGs.
    await Bun.sleep(Math.random() * 1000);
    const killedAtMs = Date.now();
    child.kill("SIGKILL");
    while ((await client.reply("SET", `{${tag}}:first`, round)).raw.toString() !== "+OK\r\n")
      await Bun.sleep(1);
    const writtenAtMs = Date.now();
    client.close();
    await child.exited;
    const others = this.#servers.filter((_, i) => i !== index);
    const steps = STEPS.map(([, text]) => loggedAtMs(others, text, killedAtMs));
    this.#servers[index] = await this.start(this.scope, this.flags, { port, dir });
    return [...steps, writtenAtMs].map((atMs) => atMs - killedAtMs);
  }
}

export async function run({ isQuick, rounds }: Options, killsPerRound = KILLS_PER_ROUND): Promise<Findings> {
  const count = isQuick ? 1 : rounds * killsPerRound;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const [name, start, flags] of SETS) {
    const times: (readonly number[])[] = [];
    await withScope(async (scope) => {
      const shards = await Shards.begin(scope, start, flags);
      for (let round = 0; round < count; round++) times.push(await shards.failOver(round));
    });
    const totalsMs = times.map((steps) => steps.at(-1)!).toSorted((a, b) => a - b);
    const spent = [...STEPS, "write"].map((_, i) =>
      median(times.map((steps) => steps[i]! - (i === 0 ? 0 : steps[i - 1]!))),
    );
    const p90 = totalsMs[Math.ceil(totalsMs.length * 0.9) - 1]!;
    figures[`${name}: ms until the first write`] = median(totalsMs);
    rows.push([name, ...[median(totalsMs), p90, totalsMs.at(-1)!, ...spent].map((ms) => ms.toFixed(0))]);
  }
  const steps = STEPS.map(([name]) => `to ${name}`);
  return {
    tables: [
      {
        title: "time from kill -9 of a master to the first successful write on its replica",
        note: `milliseconds; ${NODES / 2} masters with one replica each under load, cluster-node-timeout ${NODE_TIMEOUT_MS}, ${count} rounds; the last five columns are the medians of each step`,
        columns: ["", "median", "p90", "longest", ...steps, "to the write"],
        rows,
      },
    ],
    figures,
  };
}
