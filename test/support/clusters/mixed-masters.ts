// A cluster of masters of any kind, with data that is read back by ordinary commands. The servers' digests and
// payloads differ, so neither can be compared.
import { expect } from "bun:test";
import type { Scope } from "../cleanup.ts";
import type { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { slotmesh, TESTED_RUNTIME } from "../install/runtimes.ts";
import { tagsFor } from "../load/slots.ts";
import { type Child, spawn } from "../process.ts";
import type { Argument } from "../resp.ts";
import type { Server } from "../servers.ts";

/** Flags for every kind of server. An emptied master stays a master. */
export const MASTER_FLAGS = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": 60_000,
  "cluster-allow-replica-migration": "no",
};

/** Only the slots below this number move, which keeps the tests quick. A bystander owns the others. */
const MOVING_SLOTS = 300;

export interface Master {
  readonly port: number;
  readonly id: string;
  readonly client: Client;
}

interface Entry {
  readonly slot: number;
  readonly key: Buffer;
  /** Commands without their key. */
  readonly write: readonly Argument[];
  readonly read: readonly Argument[];
}

const BINARY = Buffer.from([0, 255, 13, 10, 32, 0xc3, 0x28]);
const NUMBERS = Array.from({ length: 600 }, (_, i) => i);
const FORMS: readonly (readonly [write: readonly Argument[], read: readonly Argument[]])[] = [
  [["SET", BINARY, "EX", 3600], ["GET"]],
  [["RPUSH", ...NUMBERS], ["LRANGE", 0, -1]],
  [["SADD", ...NUMBERS], ["SMISMEMBER", ...NUMBERS, -1]],
  [["ZADD", ...NUMBERS], ["ZRANGE", 0, -1, "WITHSCORES"]],
  [["HSET", "a", BINARY, "b", 2], ["HMGET", "a", "b"]],
  [["XADD", "1-1", "field", BINARY], ["XRANGE", "-", "+"]],
]; // prettier-ignore

const withKey = (key: Buffer, [command, ...rest]: readonly Argument[]): Argument[] => [
  command!,
  key,
  ...rest,
];

export class MixedMasters {
  readonly #entries: Entry[] = [];
  #contents: string[] = [];

  private constructor(
    private readonly scope: Scope,
    readonly masters: readonly Master[],
    readonly bystander: Master,
    private readonly flags: readonly string[],
  ) {}

  /**
   * The first server is the bystander, and the second gets all other slots.
   * @param flags the connection flags of the commands
   */
  static async start(
    scope: Scope,
    starting: readonly Promise<Server>[],
    flags: readonly string[] = [],
  ): Promise<MixedMasters> {
    const masters = await Promise.all(
      starting.map(async (each, i) => {
        const server = await each;
        const client = await server.connect();
        await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
        return { port: server.port, client, id: await client.text("CLUSTER", "MYID") };
      }),
    );
    const [bystander, first] = masters as [Master, Master];
    await bystander.client.ok("CLUSTER", "ADDSLOTSRANGE", MOVING_SLOTS, 16_383);
    await first.client.ok("CLUSTER", "ADDSLOTSRANGE", 0, MOVING_SLOTS - 1);
    for (const [i, { client }] of masters.entries())
      for (const { port } of masters.slice(0, i)) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
    for (const { client } of masters)
      await eventually(async () => {
        const nodes = await client.text("CLUSTER", "NODES");
        const isOk = (await client.text("CLUSTER", "INFO")).includes("cluster_state:ok");
        return isOk && masters.every(({ id }) => nodes.includes(id));
      }, "the cluster is formed");
    return new MixedMasters(scope, masters.slice(1), bystander, flags);
  }

  /** Writes binary keys of every type to slots of the first master. */
  async addData(slots: readonly number[]): Promise<void> {
    for (const [at, tag] of tagsFor(slots, "data:").entries())
      for (const [i, [write, read]] of FORMS.entries()) {
        const key = Buffer.concat([Buffer.from(`{${tag}}${i}`), BINARY]);
        this.#entries.push({ slot: slots[at]!, key, write, read });
      }
    await this.masters[0]!.client.mustAll(this.#entries.map(({ key, write }) => withKey(key, write)));
    this.#contents = await this.#read();
    expect(this.#contents).toHaveLength(this.#entries.length);
  }

  /** Checks that each key of `addData` is on exactly one master, with its value and its expiry. */
  async expectData(): Promise<void> {
    expect(await this.#read()).toEqual(this.#contents);
  }

  async #read(): Promise<string[]> {
    const found: string[] = [];
    for (const { slot, key, read } of this.#entries)
      for (const { client } of this.masters) {
        // Avoids a redirect, in which Valkey names a Redis 8 node with arbitrary bytes.
        if ((await client.must("CLUSTER", "COUNTKEYSINSLOT", slot)) === 0) continue;
        const [, ttl, , value] = await client.pipeline([
          ["ASKING"],
          ["TTL", key],
          ["ASKING"],
          withKey(key, read),
        ]);
        const [, seconds] = /^:(-1|\d+)/.exec(ttl!.raw.toString()) ?? [];
        if (seconds !== undefined)
          found.push(`${key.toString("hex")} ${Math.sign(Number(seconds))} ${Bun.hash(value!.raw)}`);
      }
    return found;
  }

  /** Returns each master's own slots as CLUSTER NODES shows them, including open slots. */
  slots(): Promise<string[]> {
    return Promise.all(
      this.masters.map(async ({ client }) => {
        const own = /^.*myself.* connected ?(.*)$/m.exec(await client.text("CLUSTER", "NODES"));
        return own![1]!;
      }),
    );
  }

  begin(...args: (string | number)[]): Child {
    const words = [...args, "--port", this.masters[0]!.port, ...this.flags].map(String);
    return spawn(this.scope, [...slotmesh(TESTED_RUNTIME), ...words], { stdin: "open" });
  }

  /** Returns the command's output, followed by `exit` and its status. */
  async run(...args: (string | number)[]): Promise<string> {
    const { output, code } = await this.begin(...args).exited;
    return `${output}exit ${code}`;
  }

  /** Returns the flags that divide the moving slots among the nodes on these ports. */
  weightsFor(...ports: number[]): string[] {
    const weights = new Map(this.masters.map(({ port }) => [port, 0]));
    for (const port of ports) weights.set(port, MOVING_SLOTS / ports.length);
    weights.set(this.bystander.port, 16_384 - MOVING_SLOTS);
    return [...weights].flatMap(([port, weight]) => ["--weight", `${port}=${weight}`]);
  }

  /** Returns the arguments that give all moving slots to one master. */
  allTo({ port }: Master): string[] {
    return ["rebalance", "--yes", ...this.weightsFor(port)];
  }
}
