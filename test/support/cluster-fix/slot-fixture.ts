// Manipulates one slot of a `FixtureCluster` and its keys, to reproduce the states that an interrupted
// key-by-key migration can leave. Nodes are identified by name.
import type { Client } from "../client.ts";
import { nodesOf, type NodeLine, untilOk, viewOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import type { Argument } from "../resp.ts";
import type { FixtureCluster, FixtureNode } from "./fixture-cluster.ts";

/** A subcommand of CLUSTER SETSLOT that takes a node ID. */
type Setting = "MIGRATING" | "IMPORTING" | "NODE";

export class SlotFixture {
  constructor(
    readonly cluster: FixtureCluster,
    readonly slot: number,
    /** A hash tag that maps to the slot. All keys of the fixture use it. */
    readonly tag: string,
  ) {}

  /** Runs CLUSTER SETSLOT on node `at`, with the ID of node `to`. */
  async set(at: string, setting: Setting, to: string): Promise<void> {
    const { client } = this.cluster.node(at);
    await client.ok("CLUSTER", "SETSLOT", this.slot, setting, this.cluster.node(to).id);
  }

  /** Sets the slot to IMPORTING on the target and then to MIGRATING on the source, as redis-cli does. */
  async open(source: string, target: string): Promise<void> {
    await this.set(target, "IMPORTING", source);
    await this.set(source, "MIGRATING", target);
  }

  key(suffix: string): string {
    return `{${this.tag}}:${suffix}`;
  }

  /** Writes sample keys of several types on node `at`, which must own the slot. */
  async fill(at: string): Promise<void> {
    await this.run(at, ...this.samples());
  }

  /** Suffixes of the keys that `fill` writes. A suffix is the part of a key's name after the hash tag. */
  static readonly SAMPLES = ["string", "number", "list", "set", "ints", "hash", "zset", "expiring"];

  samples(): Argument[][] {
    return [
      ["SET", this.key("string"), `value of ${this.tag}`],
      ["SET", this.key("number"), 1234],
      ["RPUSH", this.key("list"), "a", "b", "a"],
      ["SADD", this.key("set"), "x", "y", "z"],
      ["SADD", this.key("ints"), 1, 2, 300],
      ["HSET", this.key("hash"), "f", "1", "g", "2"],
      ["ZADD", this.key("zset"), 1.5, "one", -2, "two"],
      ["SET", this.key("expiring"), "later", "EX", 3600],
    ];
  }

  async run(at: string, ...commands: readonly (readonly Argument[])[]): Promise<void> {
    await runOrThrow(this.cluster.node(at).client, commands);
  }

  /** Like `run`, but sends ASKING before each command, so that an importing node accepts the command. */
  async runAsking(at: string, ...commands: readonly (readonly Argument[])[]): Promise<void> {
    await runOrThrow(
      this.cluster.node(at).client,
      commands.flatMap((command) => [["ASKING"], command]),
    );
  }

  /**
   * Moves keys like MIGRATE: restores them on the target, then deletes them on the source. The target must be
   * importing the slot.
   */
  async moveKeys(from: string, to: string, suffixes: readonly string[] = SlotFixture.SAMPLES): Promise<void> {
    await this.copy(from, to, suffixes);
    for (const suffix of suffixes) await this.runAsking(from, ["DEL", this.key(suffix)]);
  }

  /** Restores keys on the target and leaves them on the source, like a MIGRATE whose reply was lost. */
  async copy(from: string, to: string, suffixes: readonly string[] = SlotFixture.SAMPLES): Promise<void> {
    const [source, target] = [this.cluster.node(from).client, this.cluster.node(to).client];
    for (const suffix of suffixes) {
      const key = this.key(suffix);
      const asked = [["ASKING"], ["PTTL", key], ["ASKING"], ["DUMP", key]];
      const [, left, , dumped] = (await source.pipeline(asked)).map(({ value }) => value);
      if (dumped?.kind !== "bulk" || left?.kind !== "integer")
        throw new Error(`${key} does not exist on ${from}`);
      const ttl = Math.max(0, Number(left.text));
      await runOrThrow(target, [["RESTORE-ASKING", key, ttl, dumped.bytes, "REPLACE"]]);
    }
  }

  /** Like `copy`, but the target ends up neither importing nor owning the slot. */
  async copyToNonOwner(from: string, to: string, suffixes?: readonly string[]): Promise<void> {
    await this.set(to, "IMPORTING", from);
    await this.copy(from, to, suffixes);
    await this.stable(to);
  }

  async stable(at: string): Promise<void> {
    await this.cluster.node(at).client.ok("CLUSTER", "SETSLOT", this.slot, "STABLE");
  }

  /** Waits until every node reports `name` as the owner of the slot. */
  async untilOwner(name: string): Promise<void> {
    const { cluster, slot } = this;
    const isOwner = async (): Promise<boolean> => {
      const views = await Promise.all(cluster.running.map(({ port }) => nodesOf(port)));
      if (views.every((lines) => ownerIn(lines, slot)?.id === cluster.node(name).id)) return true;
      throw new Error(cluster.named(views.map(viewOf).join("\n--\n"))); // `eventually` retries, and shows this error only if it times out
    };
    await eventually(isOwner, `every node reports ${name} as the owner of slot ${slot}`);
  }

  /** Waits until a node has no keys in the slot. */
  async untilEmpty(at: string): Promise<void> {
    const { client } = this.cluster.node(at);
    const isEmpty = async (): Promise<boolean> =>
      (await client.ask("CLUSTER", "COUNTKEYSINSLOT", this.slot)) === 0;
    await eventually(isEmpty, `${at} has no keys in slot ${this.slot}`);
  }

  /**
   * Runs CLUSTER FORGET on node `at`. That node then ignores `other` and treats the slots of `other` as
   * unassigned. Disables `cluster-require-full-coverage` first, so that `at` keeps serving requests.
   */
  async forget(at: string, other: string): Promise<void> {
    const { client } = this.cluster.node(at);
    await client.ok("CONFIG", "SET", "cluster-require-full-coverage", "no");
    await client.ok("CLUSTER", "FORGET", this.cluster.node(other).id);
  }

  /** Undoes `forget`. */
  async meet(at: string, other: string): Promise<void> {
    const { client } = this.cluster.node(at);
    const { id, port } = this.cluster.node(other);
    await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
    const known = async (): Promise<boolean> => {
      const lines = (await client.text("CLUSTER", "NODES")).split("\n");
      return lines.some((line) => line.startsWith(id) && line.includes(" connected"));
    };
    await eventually(known, `${at} knows ${other} again`);
    await client.ok("CONFIG", "SET", "cluster-require-full-coverage", "yes");
    await this.cluster.untilHeartbeats();
  }

  /** Saves, kills and restarts a node. It comes back with its keys and the state in its nodes.conf. */
  async restart(name: string): Promise<void> {
    const node = this.cluster.node(name);
    await node.client.ok("SAVE");
    await node.kill();
    await node.start();
    await untilOk(this.cluster.running.map(({ port }) => port));
  }

  /**
   * Maps the suffix of each key in the slot to a space-separated list of `nodeName:valueDigest`, with one
   * entry for each master that has the key.
   */
  async locateKeys(): Promise<Record<string, string>> {
    const found: Record<string, string[]> = {};
    for (const node of this.cluster.running) {
      if (await isReplica(node)) continue;
      const keys = (await node.client.ask("CLUSTER", "GETKEYSINSLOT", this.slot, 1000)) as string[];
      if (keys.length === 0) continue;
      const digests = (await node.client.ask("DEBUG", "DIGEST-VALUE", ...keys)) as string[];
      for (const [i, key] of keys.entries()) (found[key] ??= []).push(`${node.name}:${digests[i]}`);
    }
    return Object.fromEntries(
      Object.entries(found).map(([key, locateKeys]) => [
        key.slice(this.tag.length + 3),
        locateKeys.join(" "),
      ]),
    );
  }
}

/** Returns the owner of a slot according to one node's CLUSTER NODES reply. */
export function ownerIn(lines: readonly NodeLine[], slot: number): NodeLine | undefined {
  return lines.find(({ slots }) => slots.some((range) => covers(range, slot)));
}

function covers(range: string, slot: number): boolean {
  const [, start, end] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
  return start !== undefined && Number(start) <= slot && slot <= Number(end ?? start);
}

async function isReplica({ client }: FixtureNode): Promise<boolean> {
  return ((await client.ask("ROLE")) as string[])[0] === "slave";
}

/** Sends commands in one pipeline. Throws on an error reply. */
async function runOrThrow(client: Client, commands: readonly (readonly Argument[])[]): Promise<void> {
  const replies = await client.pipeline(commands);
  for (const [i, { value }] of replies.entries()) {
    if (value.kind === "error") throw new Error(`${commands[i]!.slice(0, 2).join(" ")}: ${value.text}`);
  }
}
