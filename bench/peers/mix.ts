// Benchmark: an application's mix of commands (mixed-requests.ts), compared with the best installed peer. The
// requests are encoded in advance, so the generator only writes them and counts replies.
import { ReplyScanner } from "../../src/resp/reply-scanner.ts";
import type { Scope } from "../../test/support/cleanup.ts";
import { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";
import { encodeRequest } from "../../test/support/resp.ts";
import { encode } from "../feed.ts";
import type { Findings, Options } from "../report.ts";
import { type Driver, type Timing, timingOf, type Traffic } from "./driver.ts";
import { compareWorkloads } from "./index.ts";
import { createMixedKey, KEY_PREFIX, mixedRequests } from "./mixed-requests.ts";
import { ReadySockets } from "./ready-sockets.ts";
import { Sockets, STALL_MS } from "./sockets.ts";
import { loggedNode, replicatedMaster, singleNode, type Topology } from "./topologies.ts";
import { type Dataset, EXECUTED, workload, type Workload } from "./workloads.ts";

const DEEPEST_PIPELINE = 16;
const LOGIN = ["app", "secret"] as const;
const DATA: Dataset = { scale: 1, create: createMixedKey };

/** Encoded requests, back to back. Request `i` is at [offsets[i], offsets[i + 1]). */
interface Recording {
  readonly bytes: Uint8Array;
  readonly offsets: Uint32Array;
}

const recordings = new Map<number, Recording>();

/** Returns about one request per key. */
function recordingFor(keys: number): Recording {
  let recording = recordings.get(keys);
  if (recording === undefined) {
    const requests = Array.from(mixedRequests(keys - (keys % DEEPEST_PIPELINE), keys), encode);
    const offsets = new Uint32Array(requests.length + 1);
    for (const [i, { length }] of requests.entries()) offsets[i + 1] = offsets[i]! + length;
    recordings.set(keys, (recording = { bytes: Buffer.concat(requests), offsets }));
  }
  return recording;
}

/** Each client sends the next pipeline of the recording, and waits for its replies. */
class MixGenerator {
  readonly #sockets: Sockets;
  readonly #ready: ReadySockets;
  readonly #recording: Recording;
  readonly #clients: { readonly scanner: ReplyScanner; awaited: number; sentAtMs: number }[];
  readonly #latencies = new LatencyHistogram();
  #next = 0;

  constructor(
    scope: Scope,
    private readonly traffic: Traffic,
    login: readonly string[] | undefined,
  ) {
    const { port, clients, range } = traffic;
    this.#recording = recordingFor(range);
    this.#sockets = new Sockets(scope, port, clients);
    this.#ready = new ReadySockets(scope, this.#sockets);
    this.#clients = Array.from({ length: clients }, () => ({
      scanner: new ReplyScanner(),
      awaited: 0,
      sentAtMs: 0,
    }));
    if (login === undefined) return;
    for (let i = 0; i < clients; i++) {
      this.#sockets.write(i, encodeRequest(["AUTH", ...login]));
      const reply = this.#sockets.input.toString("latin1", 0, this.#sockets.read(i));
      if (reply !== "+OK\r\n") throw new Error(`AUTH failed: ${reply}`);
    }
  }

  run(requests: number): Timing {
    const sockets = this.#sockets;
    const batches = requests / this.traffic.pipeline;
    this.#latencies.clear();
    Bun.gc(true);
    const [startedAtMs, usageBefore] = [performance.now(), process.cpuUsage()];
    let sent = 0;
    while (sent < Math.min(sockets.count, batches)) this.#send(sent++);
    for (let answered = 0; answered < batches;) {
      const count = this.#ready.wait(STALL_MS);
      if (count === 0) throw new Error("the server stopped replying");
      for (let n = 0; n < count; n++) {
        const i = this.#ready.at(n);
        if (!this.#receive(i)) continue;
        answered++;
        if (sent++ < batches) this.#send(i);
      }
    }
    const { user, system } = process.cpuUsage(usageBefore);
    return { ...timingOf(this.#latencies, requests, startedAtMs), generatorUs: (user + system) / requests };
  }

  #send(index: number): void {
    const { bytes, offsets } = this.#recording;
    const client = this.#clients[index]!;
    const last = this.#next + this.traffic.pipeline;
    client.awaited = this.traffic.pipeline;
    client.sentAtMs = performance.now();
    this.#sockets.write(index, bytes.subarray(offsets[this.#next], offsets[last]));
    this.#next = last % (offsets.length - 1);
  }

  /** Returns true if the client has all replies to its pipeline. */
  #receive(index: number): boolean {
    const client = this.#clients[index]!;
    const input = this.#sockets.input.subarray(0, this.#sockets.read(index));
    for (let at = 0; (at = client.scanner.next(input, at)) >= 0;) client.awaited--;
    if (client.awaited === 0) this.#latencies.add(performance.now() - client.sentAtMs);
    return client.awaited === 0;
  }
}

function mixDriver(login?: readonly string[]): Driver {
  return (scope, traffic) => {
    const generator = new MixGenerator(scope, traffic, login);
    return (requests) => generator.run(requests);
  };
}

/** Adds a user who may use only the application's keys, and no dangerous command. */
function withUser(topology: Topology): Topology {
  return async (scope, product) => {
    const servers = await topology(scope, product);
    const [name, password] = LOGIN;
    const admin = await servers[0].connect();
    await admin.ok("ACL", "SETUSER", name, "on", `>${password}`, `~${KEY_PREFIX}*`, "+@all", "-@dangerous");
    return servers;
  };
}

function atDepths(
  name: string,
  topology: Topology,
  driver: Driver,
  pipelines: readonly number[],
): Workload[] {
  return pipelines.map((pipeline) =>
    workload({
      name: `${name}, ${pipeline === 1 ? "no pipeline" : `pipeline ${pipeline}`}`,
      section: "an application's mix",
      topology,
      data: DATA,
      driver,
      clients: 200,
      pipeline,
      runMs: 400,
      warmUps: 2,
      // Reads of deleted keys miss.
      counters: { ...EXECUTED, keyspace_hits: 0.5, keyspace_misses: 0.001 },
    }),
  );
}

const WORKLOADS: readonly Workload[] = [
  ...atDepths("plain", singleNode, mixDriver(), [16, 4, 1]),
  ...atDepths("restricted user and AOF", withUser(loggedNode), mixDriver(LOGIN), [16]),
  ...atDepths("restricted user, AOF and replica", withUser(replicatedMaster), mixDriver(LOGIN), [16, 4, 1]),
];

export const run = (options: Options): Promise<Findings> => compareWorkloads(WORKLOADS, options);
