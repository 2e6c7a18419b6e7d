// Simulated cluster clients. A client caches slot owners, follows MOVED and ASK, and retries after TRYAGAIN
// and CLUSTERDOWN.
import { route, type Verdict } from "../../src/cluster/route.ts";
import { isMaster } from "../../src/cluster/node.ts";
import type { Random } from "../support/random.ts";
import type { Version } from "./keys.ts";
import { plainRequest } from "./requests.ts";
import { call, type Script } from "./script.ts";
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";

const MAX_REDIRECTIONS = 16;
const RETRY_MS = 20;
/** Interval at which a request is retried while the node postpones it. */
const POSTPONE_MS = 5;

export interface Job {
  readonly slot: number;
  /** The keys, which are all accessed in one request. */
  readonly keys: readonly string[];
  readonly operation: "read" | "write" | "delete";
}

export interface Done {
  readonly node: SimNode;
  /** For each key, the version that was read or written. Undefined if the key is absent or was deleted. */
  readonly versions: readonly (Version | undefined)[];
}

export class SimClient {
  readonly #owners = new Map<number, SimNode>();
  /** Number of requests that succeeded. */
  answered = 0;
  /** The reason for each request that failed. */
  readonly failures: string[] = [];

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {}

  /**
   * Sends a request and follows redirections. Returns undefined if the request failed or its outcome is
   * unknown.
   */
  *request(job: Job): Script<Done | undefined> {
    let node = this.#owners.get(job.slot) ?? this.random.pick(this.world.nodes);
    let asking = false;
    let last = "";
    for (let n = 0; n < MAX_REDIRECTIONS; n++) {
      const answer: Done | Verdict | undefined = yield* this.#send(node, job, asking);
      if (answer === undefined) {
        this.#owners.delete(job.slot);
        this.failures.push(`no answer from ${node.name}`);
        return undefined;
      }
      if ("versions" in answer) {
        this.answered++;
        if (!asking) this.#owners.set(job.slot, node);
        return answer;
      }
      last = `${answer.type} from ${node.name}`;
      if (answer.type === "moved" || answer.type === "ask") {
        const { port, host } = answer;
        const next = this.world.nodes.find((other) => other.port === port && other.ip === host);
        if (next === undefined)
          this.world.fail(`${node.name} redirected a client to the unknown address ${host}:${port}`);
        asking = answer.type === "ask";
        node = next;
        if (!asking) this.#owners.set(job.slot, node);
      } else {
        asking = false;
        node = this.#owners.get(job.slot) ?? this.random.pick(this.world.nodes);
        yield RETRY_MS;
      }
    }
    this.#owners.delete(job.slot);
    this.failures.push(last);
    return undefined;
  }

  /**
   * Sends the request to one node. If the node postpones it (writes are paused, or a key or the slot is being
   * transferred), the request waits and is routed again.
   */
  *#send(node: SimNode, job: Job, asking: boolean): Script<Done | Verdict | undefined> {
    for (;;) {
      const answer = yield* call(this.world, node, () => this.#handle(node, job, asking));
      if (answer !== "postponed") return answer;
      yield POSTPONE_MS;
    }
  }

  #handle(node: SimNode, job: Job, asking: boolean): Done | Verdict | "postponed" {
    const { slot, keys, operation } = job;
    const { state } = node.machine;
    const verdict = route(state, plainRequest(node, slot, { keys, asking }));
    if (verdict.type === "postponed") return "postponed";
    if (verdict.type !== "here") return verdict;
    if (operation === "read") return { node, versions: keys.map((key) => node.keys.get(slot, key)) };
    if (node.writesPaused || keys.some((key) => node.sending.has(key))) return "postponed";
    if (!isMaster(state.myself)) this.world.fail(`${node.name} accepted a write although it is a replica`);
    const versions = keys.map((key) => {
      const version = operation === "write" ? this.world.ledger.nextVersion() : undefined;
      this.world.ledger.onWrite(node, slot, key, version, asking);
      this.world.replication.write(node, { slot, key, version });
      return version;
    });
    return { node, versions };
  }
}

/**
 * Sends random reads, writes and deletes for keys of the given slots, one at a time, until the script is
 * stopped.
 */
export function* load(
  world: World,
  client: SimClient,
  random: Random,
  slots: readonly number[],
  keysPerSlot: number,
  seen?: (job: Job, done: Done) => void,
): Script {
  for (;;) {
    const slot = random.pick(slots);
    const first = random.below(keysPerSlot);
    const keys = [keyName(slot, first)];
    if (random.chance(0.1)) keys.push(keyName(slot, (first + 1) % keysPerSlot));
    const operation = random.weighted<Job["operation"]>([
      [5, () => "write"],
      [5, () => "read"],
      [1, () => "delete"],
    ]);
    const job: Job = { slot, keys, operation };
    const done = yield* client.request(job);
    if (done !== undefined) seen?.(job, done);
    yield random.between(0, 30);
  }
}

export function keyName(slot: number, n: number): string {
  return `{${slot}}${n}`;
}
