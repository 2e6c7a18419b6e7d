// A master with random indexes, and the events other than writes that change their documents.
import type { Checks } from "../../../../src/engine/checked.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { attachReplica, killAndRestart, startStandalone, untilCaughtUp } from "../steps.ts";
import { HASH_TAGS } from "./documents.ts";
import { alterationOf, creationOf, randomSchema, type Schema, type VectorFormat } from "./schemas.ts";
import { CLOCK_STEP_SECONDS } from "./writes.ts";

/** This user may read only the keys that match `RESTRICTED_KEYS`. */
export const RESTRICTED_USER = "restricted";
export const RESTRICTED_KEYS = /^a:b:|[13]$/;
export const RESTRICTED_RULES = `${RESTRICTED_USER} on nopass +@all ~a:b:* ~*[13]`;

export class Testbed {
  readonly schemas: Schema[] = [];

  private constructor(
    private readonly sim: Simulation,
    readonly master: Server,
    readonly replicas: readonly Server[],
    private readonly format: VectorFormat,
  ) {}

  static async start(sim: Simulation, format: VectorFormat, hasReplica: boolean): Promise<Testbed> {
    const user = RESTRICTED_RULES;
    // A solo node has both databases and slots. A clock step must not expire the backlog, which would change the
    // replication ID that `untilReplicated` waits for.
    const master = await startStandalone(sim, 1, { user, "cluster-enabled": "yes", "repl-backlog-ttl": 0 });
    const replicas = hasReplica
      ? [await attachReplica(sim, await startStandalone(sim, 2, { user }), master)]
      : [];
    return new Testbed(sim, master, replicas, format);
  }

  /** Creates an index, in place of an earlier one with the same number. FT.ALTER adds some of the fields. */
  async createIndex(number: number): Promise<void> {
    const schema = randomSchema(this.sim.random, number, this.format);
    if (number in this.schemas) await this.master.must("FT.DROPINDEX", schema.name);
    const { fields } = schema;
    const created = this.sim.random.chance(0.5) ? fields.length : this.sim.random.between(1, fields.length);
    await this.master.must(...creationOf({ ...schema, fields: fields.slice(0, created) }));
    if (created < fields.length) await this.master.must(...alterationOf(schema, created));
    this.schemas[number] = schema;
  }

  /** Returns the events by name. */
  events(): Record<string, () => Promise<unknown>> {
    const { sim, master, replicas } = this;
    const { random } = sim;
    return {
      "new index": () => this.createIndex(random.below(this.schemas.length)),
      expiry: () => this.#advanceClocks(1),
      "expiry without background deletion": () => this.#advanceClocks(0),
      eviction: () => this.#evict(),
      SWAPDB: () => master.must("SWAPDB", 0, 1),
      "SWAPDB and back": () => Promise.all([master.must("SWAPDB", 0, 1), master.must("SWAPDB", 1, 0)]),
      FLUSHSLOT: () => master.must("CLUSTER", "FLUSHSLOT", slotOf(random.pick(HASH_TAGS))),
      "DEBUG RELOAD": () => master.must("DEBUG", "RELOAD"),
      defragmentation: async () => [master, ...replicas].forEach(defragment),
      "full sync": () => Promise.all(replicas.map((replica) => this.#forceFullSync(replica))),
    };
  }

  async untilReplicated(): Promise<void> {
    for (const replica of this.replicas) await untilCaughtUp(this.sim, replica, this.master);
  }

  async #forceFullSync(replica: Server): Promise<unknown> {
    const { sim, master } = this;
    if (sim.random.chance(0.5)) return attachReplica(sim, await killAndRestart(sim, replica), master);
    await replica.must("CONFIG", "SET", "repl-diskless-load", sim.random.pick(["disabled", "swapdb"]));
    await replica.must("REPLICAOF", "NO", "ONE");
    await replica.must("HSET", "a:only on the replica", "title", "walk");
    return replica.must("REPLICAOF", master.host, PORT);
  }

  async #advanceClocks(activeExpire: 0 | 1): Promise<void> {
    const { sim, master, replicas } = this;
    await master.must("DEBUG", "SET-ACTIVE-EXPIRE", activeExpire);
    await this.untilReplicated();
    const offsetMs = (sim.clockOffsetsMs.get(master.host) ?? 0) + CLOCK_STEP_SECONDS * 1000;
    for (const { host } of [master, ...replicas]) sim.clockOffsetsMs.set(host, offsetMs);
    await sim.sleep(activeExpire * sim.random.below(300));
  }

  /** Lowers `maxmemory` in steps until a tenth of the keys are gone. */
  async #evict(): Promise<void> {
    const { sim, master } = this;
    const count = Number(await master.must("DBSIZE"));
    await master.must(
      "CONFIG",
      "SET",
      "maxmemory-policy",
      sim.random.pick(["allkeys-random", "allkeys-lru"]),
    );
    let limit = Number((await master.info("memory"))["used_memory"]);
    const evictMore = async (): Promise<boolean> => {
      await master.must("CONFIG", "SET", "maxmemory", Math.max(1, (limit -= count * 50)));
      return Number(await master.must("DBSIZE")) <= count * 0.9;
    };
    await sim.until("keys are evicted", evictMore, 30_000, 1);
    await master.must("CONFIG", "SET", "maxmemory", 0);
  }
}

/** Moves every block of the engine's memory that can move. */
function defragment({ node, process }: Server): void {
  const { memory } = node!.layers.base;
  const checks = memory.wasm as typeof memory.wasm & Checks;
  process!.within(() => {
    checks.beginFullDefrag();
    while (memory.defrag(1000));
    memory.endDefrag();
    checks.moveLargeBlocks();
    checks.checkAll();
  });
}
