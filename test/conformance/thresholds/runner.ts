// Runs test scripts (lists of requests, see script.ts) on redis-server and on slotmesh, and compares every
// reply. Scripts are pipelined in batches. After each batch, each server restores its own DUMP payloads and
// the other server's. If a batch shows a difference, its scripts run again one by one to find the cause.
import type { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { encodeRequest, printable, printRequest, type Reply } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";
import { sameBytes } from "../harness/compare.ts";
import { reasonIfIntended } from "../harness/differences.ts";
import type { Request } from "../harness/step.ts";
import { type Args, configSet, type Script } from "./script.ts";

const FLAGS = { "cluster-enabled": "no" };
const SCRIPTS_PER_BATCH = 25;
/** Timeout for all replies to one batch. A server that takes longer is considered hung. */
const BATCH_TIMEOUT_MS = 60_000;
/** The run stops after this many failures. */
const MAX_FAILURES = 8;

interface Side {
  readonly server: Server;
  readonly client: Client;
}

export class Runner {
  readonly failures: string[] = [];

  private constructor(
    private readonly scope: Scope,
    private theirs: Side,
    private ours: Side,
  ) {}

  static async start(scope: Scope): Promise<Runner> {
    const [theirs, ours] = await Promise.all([startRedis(scope, FLAGS), startSubject(scope, FLAGS)]);
    return new Runner(scope, await sideOf(theirs), await sideOf(ours));
  }

  get judge(): Server {
    return this.theirs.server;
  }

  /** True once the failure limit is reached. */
  get hasReachedFailureLimit(): boolean {
    return this.failures.length >= MAX_FAILURES;
  }

  async run(scripts: readonly Script[]): Promise<void> {
    for (let at = 0; at < scripts.length && !this.hasReachedFailureLimit; at += SCRIPTS_PER_BATCH) {
      const some = scripts.slice(at, at + SCRIPTS_PER_BATCH);
      const failure = await this.#compare(some);
      if (failure !== undefined) await this.#isolateFailures(some, failure);
    }
  }

  /** Flushes both servers and clears the recorded failures. */
  async begin(): Promise<void> {
    this.failures.length = 0;
    await this.#flush();
  }

  async #flush(): Promise<void> {
    await Promise.all([this.theirs, this.ours].map(({ client }) => client.ok("FLUSHALL")));
  }

  close(): void {
    this.theirs.client.close();
    this.ours.client.close();
  }

  /**
   * Runs scripts as one batch. Returns a description of the first difference, or undefined if there is none.
   */
  async #compare(scripts: readonly Script[]): Promise<string | undefined> {
    const requests = scripts.flatMap(requestsOf);
    const [theirs, ours] = await Promise.all([
      send(this.theirs.client, requests),
      send(this.ours.client, requests),
    ]);
    const failure = findDifference(requests, theirs, ours);
    return failure ?? (await this.#restore(scripts, theirs, ours));
  }

  /**
   * Restores every DUMP payload, from either server, on both servers. Returns the first difference in the
   * restored values, or undefined if there is none.
   */
  async #restore(
    scripts: readonly Script[],
    theirs: readonly Reply[],
    ours: readonly Reply[],
  ): Promise<string | undefined> {
    const restores: Request[] = [];
    let at = -1;
    for (const script of scripts) {
      at += requestsOf(script).length;
      if (script.dumped === undefined) continue;
      for (const replies of [theirs, ours]) {
        const { value } = replies[at]!;
        if (value.kind !== "bulk") continue;
        restores.push(
          { args: configSet(script.settings) },
          { args: ["RESTORE", "r", 0, value.bytes, "REPLACE"] },
          { args: ["DEBUG", "DIGEST-VALUE", "r"] },
          { args: ["OBJECT", "ENCODING", "r"] },
        );
      }
    }
    if (restores.length === 0) return undefined;
    restores.push({ args: ["DEL", "r"] });
    const [restored, restoredOurs] = await Promise.all([
      send(this.theirs.client, restores),
      send(this.ours.client, restores),
    ]);
    return findDifference(restores, restored, restoredOurs);
  }

  /**
   * Runs each script of a failed batch alone on a fresh slotmesh server, and records the scripts that fail.
   * If none fails, records the failure of the batch.
   */
  async #isolateFailures(scripts: readonly Script[], batchFailure: string): Promise<void> {
    const before = this.failures.length;
    await this.#restart();
    for (const script of scripts) {
      const failure = await this.#compare([script]);
      if (failure === undefined) continue;
      await this.#restart();
      const stepwise = await this.#compareStepwise(script);
      this.failures.push(`${script.name}: ${stepwise ?? failure}`);
      if (this.hasReachedFailureLimit) return;
      await this.#restart();
    }
    if (this.failures.length === before)
      this.failures.push(
        `${scripts.map(({ name }) => name).join("; ")}, fail only as a batch: ${batchFailure}`,
      );
    await this.#restart();
  }

  /**
   * Runs a script one request at a time and returns the first difference. This finds the request that crashes
   * a server. In a pipeline, a crash also loses the unsent replies to earlier requests.
   */
  async #compareStepwise(script: Script): Promise<string | undefined> {
    const requests = requestsOf(script);
    for (const [i, request] of requests.entries()) {
      const [theirs, ours] = await Promise.all(
        [this.theirs, this.ours].map(({ client }) => send(client, [request])),
      );
      const failure = findDifference([request], theirs!, ours!);
      if (failure !== undefined) return `${failure}\n${recent(requests, i)}`;
    }
    return undefined;
  }

  /**
   * Replaces the slotmesh server, opens new connections with no pending replies, and flushes both servers.
   */
  async #restart(): Promise<void> {
    this.close();
    this.theirs = await sideOf(this.theirs.server);
    await this.ours.server.stop("SIGKILL");
    this.ours = await sideOf(await startSubject(this.scope, FLAGS));
    await this.#flush();
  }
}

async function sideOf(server: Server): Promise<Side> {
  return { server, client: await server.connect() };
}

function requestsOf({ settings, requests, dumped }: Script): readonly Request[] {
  return [
    { args: configSet(settings) },
    ...requests,
    // The DUMP payloads are not compared, because equal values can have different payloads. A hash table has
    // no defined order. In redis-server, a list's layout depends on the settings in effect when the list was
    // created.
    ...(dumped === undefined ? [] : [{ args: ["DUMP", dumped], compare: () => undefined }]),
  ];
}

/**
 * Pipelines the requests and returns their replies. The list is incomplete if the connection fails or times
 * out.
 */
async function send(client: Client, requests: readonly Request[]): Promise<Reply[]> {
  const replies: Reply[] = [];
  const endAtMs = performance.now() + BATCH_TIMEOUT_MS;
  try {
    client.write(Buffer.concat(requests.map(({ args }) => encodeRequest(args))));
    while (replies.length < requests.length)
      replies.push(await client.read(Math.max(1, endAtMs - performance.now())));
  } catch {
    return replies;
  }
  return replies;
}

function findDifference(
  requests: readonly Request[],
  theirs: readonly Reply[],
  ours: readonly Reply[],
): string | undefined {
  for (const [i, request] of requests.entries()) {
    const [a, b] = [theirs[i], ours[i]];
    if (a === undefined || b === undefined) {
      const side = a === undefined ? "theirs" : "ours";
      return `${side} did not reply\n${recent(requests, i)}`;
    }
    const difference = (request.compare ?? sameBytes)(a, b);
    if (difference === undefined || reasonIfIntended(request, a, b) !== undefined) continue;
    return `${difference}\n    theirs "${printable(a.raw)}"\n    ours   "${printable(b.raw)}"\n${recent(requests, i)}`;
  }
  return undefined;
}

/** Number of requests shown before a difference. */
const CONTEXT_REQUESTS = 25;

function recent(requests: readonly Request[], at: number): string {
  const shown = requests.slice(Math.max(0, at - CONTEXT_REQUESTS), at + 1);
  return shown.map(({ args }) => `      ${show(args)}`).join("\n");
}

/**
 * Formats a request. Long arguments are shortened to a prefix and a length, and long argument lists to a
 * prefix and a count.
 */
function show(args: Args): string {
  const shown = args.slice(0, 14).map((arg) => {
    const word = String(arg);
    return word.length > 40 ? `${word.slice(0, 12)}…(${word.length})` : word;
  });
  return `${printRequest(shown)}${args.length > 14 ? ` … (${args.length})` : ""}`;
}
