// A client for the commands that are prepared in steps: CLUSTER FLUSHSLOT, XREADGROUP CLAIM, and trims under DELREF
// or ACKED. It keeps no history. Replicas must equal their masters at the end, and a flush must be atomic.
import { slotOf } from "../../../support/load/slots.ts";
import type { Argument } from "../../../support/resp.ts";
import type { Cluster } from "../cluster.ts";
import { Connection } from "../connection.ts";
import { Router } from "../router.ts";
import type { TagHistory } from "./history.ts";
import type { Pace } from "./pace.ts";

const TIMEOUT_MS = 1200;
/** Keys per MSET. The flushed slot always has a multiple of this number. */
const BATCH_KEYS = 16;

export class BulkClient {
  readonly #tag: string;
  #batches = 0;
  #isStopped = false;

  /** @param otherTags the hash tags whose slots must not be flushed, besides those of `histories` */
  constructor(
    private readonly cluster: Cluster,
    private readonly histories: readonly TagHistory[],
    otherTags: readonly string[],
  ) {
    const used = new Set([...histories.map(({ slot }) => slot), ...otherTags.map((tag) => slotOf(tag))]);
    do this.#tag = `f${cluster.sim.random.below(100_000)}`;
    while (used.has(slotOf(this.#tag)));
  }

  /** Resolves after `stop`. Requests may fail: a fault can reject any of them, or lose the group. */
  async run(pace: Pace): Promise<void> {
    const { sim } = this.cluster;
    const router = new Router(this.cluster, TIMEOUT_MS);
    while (!this.#isStopped) {
      await (sim.random.chance(0.4) ? this.#fillOrFlush(router) : this.#useStream(router));
      await sim.sleep(sim.random.below(200));
      await pace.throttle();
    }
    router.close();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #fillOrFlush(router: Router): Promise<void> {
    const { sim } = this.cluster;
    const slot = slotOf(this.#tag);
    const fill = (): Argument[] => {
      const prefix = `{${this.#tag}}${this.#batches++}:`;
      return ["MSET", ...Array.from({ length: BATCH_KEYS }, (_, i) => [prefix + i, i]).flat()];
    };
    void (await router.call(slot, ...fill()));
    if (sim.random.chance(0.5)) return;
    // The second MSET may arrive between the steps of the flush.
    const connection = new Connection(sim, router.lastConnection!.host);
    void (await connection.pipeline([["PING"]], TIMEOUT_MS));
    const flushed = connection.pipeline([["CLUSTER", "FLUSHSLOT", slot]], TIMEOUT_MS);
    void (await router.call(slot, ...fill()));
    await flushed;
    connection.close();
  }

  /** The streams are in the slots that the operator migrates. */
  async #useStream(router: Router): Promise<void> {
    const { random } = this.cluster.sim;
    const history = random.pick(this.histories.slice(0, 3));
    const key = history.key("stream");
    const ids = Array.from({ length: 12 }, (_, i) => `${this.#batches}-${i + 1}`);
    this.#batches++;
    const options = [random.pick(["ACKED", "DELREF"]), "MAXLEN", random.below(8)];
    const batch = [
      ["MULTI"],
      ["XGROUP", "CREATE", key, "g", 0, "MKSTREAM"],
      ...ids.map((id) => ["XADD", key, id, "f", "v"]),
      ["XREADGROUP", "GROUP", "g", "first", "STREAMS", key, ">"],
      ["XACK", key, "g", "0-1", ...ids.filter(() => random.chance(0.6))],
      ["EXEC"],
    ];
    void (await router.send(history.slot, batch, history.database));
    const request = random.pick<Argument[]>([
      ["XREADGROUP", "GROUP", "g", "second", "COUNT", 3, "CLAIM", 0, "STREAMS", key, ">"],
      ["XTRIM", key, ...options],
      ["XADD", key, ...options, `${this.#batches++}-1`, "f", "v"],
    ]);
    void (await router.send(history.slot, [request], history.database));
  }

  /** Call when the cluster is healthy. */
  async problems(): Promise<string[]> {
    const slot = slotOf(this.#tag);
    const count = Number(await (await this.cluster.ownerOf(slot))!.must("CLUSTER", "COUNTKEYSINSLOT", slot));
    return count % BATCH_KEYS === 0 ? [] : [`FLUSHSLOT has left ${count} keys, which is part of a batch`];
  }
}
