// Without options, every acknowledged write survives a power cut and a full disk. Under the other fsync policies,
// it survives a full disk and a kill, because no reply is sent before the write is in the file.
import { expect } from "bun:test";
import type { Argument } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { isError } from "../connection.ts";
import { type Directives, Server } from "../server.ts";
import { scenario, start } from "../steps.ts";

const CRASH_COUNT = 4;
/** In a cluster of three masters, each has one of these keys. */
const KEYS = ["a", "b", "c"];
const FSYNC_MS = [0.05, 0.3, 5];

interface Deployment {
  readonly servers: readonly Server[];
  /** Waits until the key's master accepts writes, and returns it. */
  masterOf(key: string): Promise<Server>;
}

async function single(sim: Simulation, directives: Directives = {}): Promise<Deployment> {
  const server = await start(sim, new Server(sim, 1, directives));
  return { servers: [server], masterOf: () => start(sim, server) };
}

async function sharded(sim: Simulation, replicas: number): Promise<Deployment> {
  const cluster = await Cluster.start(sim, { replicas, hasNoOptions: true });
  const masterOf = async (key: string): Promise<Server> => {
    await cluster.untilHealthy(60_000);
    return (await cluster.ownerOf(Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", key))))!;
  };
  return { servers: cluster.servers, masterOf };
}

async function cutPower(sim: Simulation, servers: readonly Server[]): Promise<void> {
  await sim.sleep(sim.random.unit() * 10);
  for (const server of servers) server.losePower();
}

/** @param writers resolves when every writer has got an error or lost its connection */
async function fillDisks(
  sim: Simulation,
  servers: readonly Server[],
  writers: Promise<unknown>,
): Promise<void> {
  for (const server of servers) {
    server.mayFailOnDisk = true;
    server.volume.capacityBytes = server.volume.usedBytes + sim.random.below(3000);
  }
  // A node may also keep its clients waiting until the disk has room.
  await Promise.race([writers, sim.sleep(3000)]);
  for (const server of servers) {
    server.kill();
    server.volume.capacityBytes = Infinity;
  }
}

/** Appends unique elements to lists, and remembers those that got a success reply. */
class Writers {
  readonly acknowledged = new Map(KEYS.map((key) => [key, [] as string[]]));
  #lastElement = 0;

  constructor(private readonly sim: Simulation) {}

  /** Writes until a request fails. */
  async run(server: Server, key: string): Promise<void> {
    const client = server.connect();
    const { random } = this.sim;
    const append = async (): Promise<boolean> => {
      const element = `element ${++this.#lastElement}`;
      const reply = (await client.pipeline(this.#appending(key, element))).at(-1)!;
      if ([reply].flat().some(isError)) return false;
      this.acknowledged.get(key)!.push(element);
      return true;
    };
    while ((await Promise.all(Array.from({ length: random.between(1, 4) }, append))).every(Boolean))
      await this.sim.sleep(random.unit());
  }

  #appending(key: string, element: string): Argument[][] {
    const write = ["RPUSH", key, element];
    const script = ["EVAL", "return redis.call('RPUSH', KEYS[1], ARGV[1])", 1, key, element];
    return this.sim.random.pick([[write], [write], [["MULTI"], write, ["EXEC"]], [script]]);
  }
}

async function keepsWrites(sim: Simulation, deployment: Deployment, fault: typeof fillDisks): Promise<void> {
  const { servers } = deployment;
  const { random } = sim;
  const writers = new Writers(sim);
  const masters = new Map<string, Server>();
  for (let crashes = 0; ; crashes++) {
    for (const [key, elements] of writers.acknowledged) {
      masters.set(key, await deployment.masterOf(key));
      const stored = new Set((await masters.get(key)!.must("LRANGE", key, 0, -1)) as string[]);
      expect(elements.filter((element) => !stored.has(element))).toEqual([]);
    }
    if (crashes === CRASH_COUNT) return;
    for (const { volume } of servers) volume.fsyncMs = random.pick(FSYNC_MS);
    const counts = new Map([...writers.acknowledged].map(([key, { length }]) => [key, length]));
    const running = Promise.all([...KEYS, ...KEYS].map((key) => writers.run(masters.get(key)!, key)));
    const hasGrown = (key: string): boolean => writers.acknowledged.get(key)!.length > counts.get(key)! + 5;
    await sim.until("all keys get writes", () => KEYS.every(hasGrown), 30_000, 1);
    if (random.chance(0.3)) void random.pick(servers).connect().call("BGREWRITEAOF");
    await fault(sim, servers, running);
    for (const server of servers) server.start();
  }
}

const DEPLOYMENTS: Readonly<Record<string, (sim: Simulation) => Promise<Deployment>>> = {
  "a single server": single,
  "a cluster": (sim) => sharded(sim, 0),
  "a cluster with replicas": (sim) => sharded(sim, 1),
};
const FAULTS = { "a power cut": cutPower, "a full disk and a kill": fillDisks };

for (const [name, deploy] of Object.entries(DEPLOYMENTS))
  for (const [faultName, fault] of Object.entries(FAULTS))
    scenario(`${name} without options keeps every acknowledged write through ${faultName}`, async (sim) =>
      keepsWrites(sim, await deploy(sim), fault),
    );

for (const appendfsync of ["everysec", "no"])
  scenario(
    `appendfsync ${appendfsync} keeps every acknowledged write through a full disk and a kill`,
    async (sim) => keepsWrites(sim, await single(sim, { appendfsync }), fillDisks),
  );
