// Concurrent clients write values, key names and messages that each contain a unique version. At the instant at
// which a node sends a version to a client, the master's disk and every in-sync disk must have synced it. Unlike the rounds, this check also
// works on a fast disk, whose fsync blocks the event loop.
import type { Argument } from "../../../support/resp.ts";
import type { Socket } from "../../io/network.ts";
import type { Counts } from "../chaos/run.ts";
import { type Connection, isError } from "../connection.ts";
import { observe, OBSERVERS } from "./observers.ts";
import { connectReader, Leak, TAG, type Testbed } from "./testbed.ts";
import { LIBRARY, type Pipeline, READ_ONLY_WRAPPERS, WRAPPERS } from "./wrappers.ts";

const CLIENT_COUNT = 8;
const KEY_COUNT = 4;
const PHASE_COUNT = 6;
const PIPELINES_PER_PHASE = 12;
const FSYNC_MS = [0.02, 0.3, 3, 20];
const VERSION = /~\d+~/g;
const MESSAGE = /channel\r\n\$\d+\r\n(~\d+~)/g;
/** Longer than a match of these patterns. */
const TAIL_LENGTH = 30;

const versionsIn = (text: string): string[] => text.match(VERSION) ?? [];
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** Fails the simulation when a node sends a version that is not on all disks yet. */
function watchOutput({ sim, master, reader, inSync, peer }: Testbed, counts: Counts): void {
  const disks = [...new Set([master, ...inSync])].map(({ name, volume }) => {
    const synced = new Set<string>();
    volume.onSynced = (writes) => {
      for (const version of versionsIn(writes.map(textOf).join(""))) synced.add(version);
    };
    return { name, synced };
  });
  // In a cluster, a message reaches a replica over the bus, once its publisher's disk has the writes.
  const messageDisks = reader !== master && peer !== undefined ? disks.slice(0, 1) : disks;
  /** The end of each socket's output, in which a version may have begun. */
  const tails = new Map<Socket, string>();
  sim.network.onSent = (socket, bytes) => {
    if (socket.peer.process !== sim.driver || socket.process !== reader.process) return;
    const tail = tails.get(socket) ?? "";
    const text = tail + textOf(bytes);
    tails.set(socket, text.slice(-TAIL_LENGTH));
    const messages = new Set(Array.from(text.matchAll(MESSAGE), ([, version]) => version));
    for (const { 0: version, index } of text.matchAll(VERSION)) {
      if (index + version.length <= tail.length) continue;
      counts["sentVersions"] = (counts["sentVersions"] ?? 0) + 1;
      const disk = (messages.has(version) ? messageDisks : disks).find(({ synced }) => !synced.has(version));
      if (disk === undefined) continue;
      const around = JSON.stringify(text.slice(Math.max(0, text.indexOf(version) - 80)).slice(0, 120));
      sim.fail(new Leak(`the output ${around} reveals ${version}, which ${disk.name} has not synced`));
    }
  };
}

class Workload {
  #lastVersion = 0;
  #lastEcho = 0;

  constructor(private readonly bed: Testbed) {}

  #key(type: string): string {
    return `${TAG}${type}${this.bed.sim.random.below(KEY_COUNT)}`;
  }

  /** The ECHO shows the version in the output as soon as the write's own reply is sent. */
  #write(): Pipeline {
    const { random } = this.bed.sim;
    const version = `~${++this.#lastVersion}~`;
    const write = random.pick<Argument[]>([
      ["SET", this.#key("string"), version],
      ["SET", this.#key("string"), version, "GET"],
      ["SET", this.#key("string"), version.padEnd(random.chance(0.2) ? 40_000 : 100, "x")],
      ["MSET", this.#key("other"), 1, this.#key("string"), version],
      ["HSET", this.#key("hash"), random.below(3), version],
      ["RPUSH", this.#key("list"), version],
      ["SET", `${TAG}${version}`, 1, "PX", random.between(1, 50)],
    ]);
    const requests = random.chance(0.1)
      ? [["MULTI"], ["PUBLISH", `${TAG}channel`, version], write, ["EXEC"]]
      : this.#wrapped([write]);
    return [...requests, ["ECHO", version]];
  }

  /** On a master, some of these requests also move the values that they return. */
  #read(isOnReplica: boolean): Pipeline {
    const { random } = this.bed.sim;
    const reads: Argument[][] = [
      ["GET", this.#key("string")],
      ["GET", this.#key("string")],
      ["MGET", this.#key("other"), this.#key("string")],
      ["HGETALL", this.#key("hash")],
      ["LRANGE", this.#key("list"), -2, -1],
      ["GET", this.#key("string-copy")],
      ["SCAN", 0, "COUNT", 100],
      ["RANDOMKEY"],
    ];
    if (isOnReplica) return this.#wrapped([random.pick(reads)], READ_ONLY_WRAPPERS);
    const moves: Argument[][] = [
      ["LMOVE", this.#key("list"), this.#key("list"), "RIGHT", "RIGHT"],
      ["BRPOP", this.#key("list"), this.#key("list"), 0.01],
      ["COPY", this.#key("string"), this.#key("string-copy"), "REPLACE"],
    ];
    return this.#wrapped([random.pick([...reads, ...moves])]);
  }

  #wrapped(requests: Pipeline, wrappers = WRAPPERS): Pipeline {
    const { random } = this.bed.sim;
    return random.chance(0.6) ? requests : random.pick(wrappers)(requests);
  }

  /** Often sends the next pipeline before the replies to the last. Each ends with an ECHO that checks their order. */
  async run(client: Connection, writeShare: number): Promise<void> {
    const { sim } = this.bed;
    const { random } = sim;
    const pending: Promise<void>[] = [];
    for (let i = 0; i < PIPELINES_PER_PHASE; i++) {
      const next = (): Pipeline =>
        random.chance(writeShare) ? this.#write() : this.#read(client.host !== this.bed.master.host);
      const echo = `echo ${++this.#lastEcho}`;
      const requests = [...Array.from({ length: random.between(1, 3) }, next).flat(), ["ECHO", echo]];
      const check = async (): Promise<void> => {
        const replies = await client.pipeline(requests);
        const error = replies.flat().find(isError);
        if (error !== undefined) throw new Error(`a request failed: ${error}`);
        if (replies.at(-1) !== echo) throw new Error(`the reply to "${echo}" is out of order`);
      };
      pending.push(sim.spawn(check()));
      await (random.chance(0.5) ? pending.at(-1) : sim.sleep(random.unit()));
    }
    await Promise.all(pending);
  }
}

/** @param fsyncMs the speed of each disk, starting with the master's. Default: random in each phase. */
export async function runVersions(
  bed: Testbed,
  counts: Counts,
  fsyncMs: readonly number[] = [],
): Promise<void> {
  const { sim, master, reader, inSync } = bed;
  const { random } = sim;
  await master.must("FUNCTION", "LOAD", "REPLACE", LIBRARY);
  if (reader !== master) await master.must("WAITAOF", 0, 1, 0);
  watchOutput(bed, counts);
  const workload = new Workload(bed);
  const clients = Array.from({ length: CLIENT_COUNT }, (_, i) =>
    i % 2 === 0 ? master.connect() : connectReader(bed),
  );
  for (let phase = 0; phase < PHASE_COUNT; phase++) {
    for (const [i, { volume }] of [...new Set([master, ...inSync])].entries())
      volume.fsyncMs = fsyncMs[i] ?? random.pick(FSYNC_MS);
    // Observers join in the second half, because they can move all requests off the fast path.
    if (phase >= PHASE_COUNT / 2) await observe(bed, random.pick(OBSERVERS), []);
    if (random.chance(0.3)) void (await reader.call("BGREWRITEAOF"));
    await Promise.all(clients.map((client, i) => workload.run(client, i % 2 === 0 ? 0.7 : 0)));
  }
}
