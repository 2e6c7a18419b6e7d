// AOF durability test. Clients write to a server and read each other's keys while the server is repeatedly
// killed. After each restart, the test checks that no acknowledged write is missing, no write was applied
// twice and no transaction was applied partially.
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import type { Scope } from "../cleanup.ts";
import { type Client, Closed } from "../client.ts";
import { eventually } from "../eventually.ts";
import type { PowerLossDisk } from "./power-loss.ts";
import { untilRewritten } from "./aof-rewrite.ts";
import { Random } from "../random.ts";
import { type Server, startSlotmesh } from "../servers.ts";
import { tempDir } from "../temp.ts";

export interface KillOptions {
  /** The `appendfsync` policies. Each restart uses the next policy in the list. */
  readonly policies: readonly ("always" | "everysec" | "no")[];
  /** Yields 0, 1, 2… The server is killed once for each number. */
  readonly rounds: Iterable<number>;
  readonly random: Random;
  /** If set, the server runs on this disk, and each kill also simulates a power failure. */
  readonly disk?: PowerLossDisk;
}

const WRITERS = 8;
/**
 * With `appendfsync everysec`, a kill may lose the writes from this many milliseconds before the kill. The
 * server postpones AOF writes for up to two seconds while the disk is busy, and the write may then block.
 */
const EVERYSEC_LOSS_MS = 4000;
/**
 * Duration of a long round. It exceeds `EVERYSEC_LOSS_MS`, so some writes of the round are old enough that
 * they must survive.
 */
const LONG_MS = 6000;
/** The kill interrupts the other rewrites. If none finished, each restart would replay all earlier rounds. */
const FINISHED_REWRITE_SHARE = 0.3;

/**
 * A client that keeps incrementing its own counter keys. `sent` is the last value that it sent.
 * `acknowledged` is the last value that the server acknowledged or that any client read.
 */
class Writer {
  sent = 0;
  acknowledged = 0;
  /** The acknowledged value over time. The first entry is the value found after the last restart. */
  #history: { readonly atMs: number; readonly acknowledged: number }[] = [];

  constructor(private readonly id: number) {}

  /** Increments three keys, two of them in one transaction. One call in four pipelines 20 such increments. */
  async write(client: Client, random: Random): Promise<void> {
    const requests = Array.from({ length: random.pick([1, 1, 1, 20]) }, () => [
      ["MULTI"],
      ["SET", `{${this.id}}set`, ++this.sent],
      ["INCR", `{${this.id}}sum`],
      ["EXEC"],
      ["INCR", `{${this.id}}count`],
    ]);
    const upTo = this.sent;
    await client.mustAll(requests.flat());
    this.#recordAck(upTo);
  }

  #recordAck(acknowledged: number): void {
    this.acknowledged = acknowledged;
    this.#history.push({ atMs: performance.now(), acknowledged });
  }

  /** Reads the counter. A value that a client has read counts as acknowledged. */
  async read(client: Client): Promise<void> {
    const count = Number(await client.ask("GET", `{${this.id}}count`));
    this.#recordAck(Math.max(this.acknowledged, count)); // a later write may have been acknowledged during the read
  }

  /**
   * Checks the keys after a restart. Every write acknowledged by `untilMs` (a `performance.now` time) must be
   * present.
   */
  async check(client: Client, untilMs: number): Promise<void> {
    const found = await client.ask("MGET", ...["set", "sum", "count"].map((name) => `{${this.id}}${name}`));
    const [set, sum, count] = (found as (string | null)[]).map(Number) as [number, number, number];
    const required = this.#history.findLast(({ atMs }) => atMs <= untilMs)?.acknowledged ?? 0;
    const what = `of writer ${this.id}: found ${String(found)}, required ${required}, sent ${this.sent}`;
    expect(sum, `transaction atomicity ${what}`).toBe(set);
    for (const value of [set, count]) {
      expect(value, `recovered value ${what}`).toBeLessThanOrEqual(this.sent);
      expect(value, `recovered value ${what}`).toBeGreaterThanOrEqual(required);
    }
    this.#history = [{ atMs: -Infinity, acknowledged: Math.min(set, count) }];
    // Set the keys to the last value sent, so that the next round starts from a known state.
    await client.ok("MSET", ...["set", "sum", "count"].flatMap((name) => [`{${this.id}}${name}`, this.sent]));
    this.#recordAck(this.sent);
  }
}

export async function killUnderLoad(scope: Scope, options: KillOptions): Promise<void> {
  const { policies, rounds, random, disk } = options;
  const dir = disk?.directory ?? tempDir(scope);
  const writers = Array.from({ length: WRITERS }, (_, id) => new Writer(id));
  let durableUntilMs = Infinity;
  const startAndCheck = async (policy: string): Promise<Server> => {
    const server = await startSlotmesh(scope, { appendonly: "yes", appendfsync: policy }, { dir });
    const client = await server.connect();
    for (const writer of writers) await writer.check(client, durableUntilMs);
    return server;
  };
  for (const round of rounds) {
    const policy = policies[round % policies.length]!;
    const server = await startAndCheck(policy);
    const minDurationMs = policy === "everysec" && random.chance(0.3) ? LONG_MS : 0;
    const killedAtMs = await killWhileWriting(server, writers, random, minDurationMs, disk);
    await disk?.restart();
    durableUntilMs = policy === "everysec" ? killedAtMs - EVERYSEC_LOSS_MS : Infinity;
  }
  await startAndCheck(policies[0]!);
}

/**
 * Runs the writers for at least `minDurationMs`, then kills the server.
 * @returns the time of the kill, from `performance.now`
 */
async function killWhileWriting(
  server: Server,
  writers: readonly Writer[],
  random: Random,
  minDurationMs: number,
  disk: PowerLossDisk | undefined,
): Promise<number> {
  const beganAtMs = performance.now();
  const before = writers.reduce((sum, { sent }) => sum + sent, 0);
  const ended = writers.map(async (writer) => {
    const client = await server.connect();
    try {
      for (;;) {
        if (random.chance(0.2)) await random.pick(writers).read(client);
        else await writer.write(client, random);
      }
    } catch (error) {
      if (!(error instanceof Closed)) throw error;
    }
  });
  const wanted = before + random.between(100, 1000);
  await eventually(() => writers.reduce((sum, { acknowledged }) => sum + acknowledged, 0) >= wanted);
  await eventually(() => performance.now() >= beganAtMs + minDurationMs);
  if (random.chance(0.5)) {
    const client = await server.connect();
    void (await client.ask("BGREWRITEAOF")); // an automatic rewrite may be running
    if (random.chance(FINISHED_REWRITE_SHARE)) await untilRewritten(client);
  }
  if (random.chance(0.5)) await Bun.sleep(random.below(20));
  const killedAtMs = performance.now();
  if (disk !== undefined) {
    server.child.kill("SIGSTOP");
    await eventually(() => / T /.test(readFileSync(`/proc/${server.child.pid}/stat`, "latin1")));
    await disk.losePower();
  }
  await server.stop("SIGKILL");
  await Promise.all(ended);
  return killedAtMs;
}
