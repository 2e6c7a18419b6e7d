// Sends seeded random writes to a deployment: single commands, transactions and scripts. On a single server, the
// keys of one command have any slots. Error replies, such as "no such key", are part of the workload.
import { eventually } from "../eventually.ts";
import { Random } from "../random.ts";
import type { TestDeployment } from "./deployments.ts";
import type { KeyedClient, Request } from "./keyed-client.ts";
import { type Features, keyNamed, KEYS_PER_KIND, randomCommand, SHORT_TTL_MS } from "./random-commands.ts";

/** Their slots belong to three different masters of a cluster with three masters. */
const TAGS = ["a", "b", "c"];
/** Runs the commands in ARGV, each after its number of arguments. */
const SCRIPT = `local at = 1
while at <= #ARGV do
  redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end`;

export interface RandomWriteOptions {
  /** Default: only database 0. */
  readonly databases?: readonly number[];
  /** True to set expiries that pass during the test. Default: true. */
  readonly hasShortExpiries?: boolean;
}

export class RandomWrites {
  /** The number of commands, transactions and scripts sent so far. */
  count = 0;
  readonly #random: Random;
  readonly #features: Features;
  readonly #clients: readonly KeyedClient[];
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(
    private readonly deployment: TestDeployment,
    seed: number,
    { databases = [0], hasShortExpiries = true }: RandomWriteOptions = {},
  ) {
    const isRecent = deployment.product !== "redis-7.0";
    this.#random = new Random(seed);
    this.#features = {
      databases,
      hasShortExpiries,
      hasFieldExpiries: isRecent,
      hasMsetex: isRecent,
      isSlotmesh: deployment.product === "slotmesh",
    };
    this.#clients = databases.map((database) => deployment.clientOf(database));
  }

  /** Sends `count` writes, one after another. */
  async run(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.#write();
  }

  /** Writes in the background until `stop`. */
  start(): void {
    this.#isStopped = false;
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) await this.#write();
    };
    this.#running = loop();
    this.#running.catch(() => {}); // `stop` reports the failure
  }

  /** Waits for `count` further writes after `start`. */
  async untilMore(count: number): Promise<void> {
    const goal = this.count + count;
    await Promise.race([eventually(() => this.count >= goal, `${count} random writes`), this.#running]);
  }

  /** Stops writing, and waits until the server has deleted all keys and fields with short expiries. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    const expiredAtMs = Date.now() + SHORT_TTL_MS;
    await eventually(() => Date.now() > expiredAtMs, "the short expiries");
    for (const client of this.#clients)
      for (const tag of TAGS)
        for (let i = 0; i < KEYS_PER_KIND; i++) await untilFieldsDeleted(client, keyNamed("hash", tag, i));
    // KEYS skips expired keys, and DBSIZE counts them until they are deleted.
    await this.deployment.withMasters(async (client) => {
      for (const database of this.#features.databases) {
        if (database !== 0) await client.ok("SELECT", database);
        await eventually(async () => {
          const keys = (await client.must("KEYS", "*")) as readonly unknown[];
          await client.must("SCAN", 0, "COUNT", 1e6);
          return keys.length === (await client.must("DBSIZE"));
        }, "the deletion of expired keys");
      }
    });
  }

  async #write(): Promise<void> {
    const random = this.#random;
    const client = random.pick(this.#clients);
    const tag = random.pick(TAGS);
    const spansSlots = !this.deployment.isCluster && random.chance(0.5);
    const command = (): Request[] =>
      withConsumer(randomCommand(random, this.#features, () => (spansSlots ? random.pick(TAGS) : tag)));
    const several = (): Request[] => Array.from({ length: random.between(2, 4) }, command).flat();
    const key = `{${tag}}`;
    const requests = random.weighted<readonly Request[]>([
      [8, command],
      [1, () => [["MULTI"], ...several(), ["EXEC"]]],
      [1, () => [["EVAL", SCRIPT, 1, key, ...several().flatMap(counted)]]],
    ]);
    // MULTI is not redirected, nor is MSETEX by Valkey 9.1, so the client must know the slot's owner before.
    if (requests.length > 1 || requests[0]![0] === "MSETEX") await client.must("EXISTS", key);
    await Promise.all(requests.map((request) => client.send(request, key)));
    this.count++;
  }
}

const counted = (request: Request): Request => [request.length, ...request];

/** Redis 7.0 and Valkey do not replicate the creation of a consumer by an XREADGROUP that finds no entry. */
function withConsumer(request: Request): Request[] {
  if (request[0] !== "XREADGROUP") return [request];
  return [["XGROUP", "CREATECONSUMER", request.at(-2)!, request[2]!, request[3]!], request];
}

/** HLEN counts expired fields until they are deleted. */
export function untilFieldsDeleted(client: KeyedClient, key: Buffer): Promise<true> {
  return eventually(async () => {
    const fields = (await client.must("HKEYS", key)) as readonly unknown[];
    return fields.length === (await client.must("HLEN", key));
  }, "the deletion of expired fields");
}
