// The search indexes of a run and their documents. One index exists throughout. A client creates and drops a second
// one over the same documents, and moves an alias between the two.
import type { Argument } from "../../../../support/resp.ts";
import { type Cluster, untilSolved } from "../../cluster.ts";
import { NO_REPLY } from "../../connection.ts";
import type { Server } from "../../server.ts";
import type { TagHistory } from "../history.ts";
import type { Losses } from "../losses.ts";
import type { Pace } from "../pace.ts";

export type KeyType = "HASH" | "JSON";

export const [PERMANENT, TRANSIENT, ALIAS] = ["permanent", "transient", "alias"];
export const DOCUMENT_PREFIX = "doc:";
/** A document's group is its ID modulo this. */
export const GROUP_COUNT = 3;

/** The errors that the faults can cause, for any search command. */
export const FAULT_ERRORS =
  /^-(NOREPLY|TRYAGAIN|CLUSTERDOWN|LOADING|BUSY|UNBLOCKED|MASTERDOWN|NOREPLICAS|MISCONF Errors writing to the AOF file)\b/;
export const NO_SUCH_INDEX = /no such index|unknown index name/i;

export const documentKey = ({ tag }: TagHistory, id: number): string => `${DOCUMENT_PREFIX}{${tag}}:${id}`;

/** A document's vector has one dimension. */
export const vectorOf = (position: number): Uint8Array => new Uint8Array(Float32Array.of(position).buffer);

/** Returns the request that creates a document. All values derive from the ID. */
export function documentWrite(keyType: KeyType, history: TagHistory, id: number): Argument[] {
  const [key, group] = [documentKey(history, id), `g${id % GROUP_COUNT}`];
  return keyType === "HASH"
    ? ["HSET", key, "id", id, "group", group, "vector", vectorOf(id)]
    : ["JSON.SET", key, "$", JSON.stringify({ id, group, vector: [id] })];
}

interface Options {
  readonly keyType: KeyType;
  readonly fillsMemory: boolean;
}

export class Indexes {
  readonly counts = { indexCreations: 0, indexDrops: 0, aliasSwitches: 0 };
  /** The indexes that `agreementProblem` has found on all nodes. */
  names: string[] = [];
  #lastMark = 0;
  /** The mark that the transient index must have: 0 if it must not exist, and undefined if the outcome is open. */
  #expectedMark: number | undefined = 0;
  #hasUnansweredChange = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly options: Options,
    private readonly losses: Losses,
  ) {}

  /** Resolves when all nodes have the index. The cluster must be healthy. */
  async createPermanent(): Promise<void> {
    const { cluster } = this;
    await cluster.retry(cluster.sim.random.pick(cluster.servers), ...this.creation(PERMANENT));
    await untilSolved(cluster.sim, 10_000, () => this.agreementProblem());
  }

  /** Creates and drops the transient index on random nodes, until the period of faults is over. */
  async changeTransient(pace: Pace): Promise<void> {
    const { sim } = this.cluster;
    for (let creates = true; !pace.isOver; await pace.sleep(sim.random.below(2000))) {
      const server = sim.random.pick(this.cluster.servers);
      if (!server.isRunning) continue;
      const reply = await server.call(...(creates ? this.creation(TRANSIENT) : ["FT.DROPINDEX", TRANSIENT]));
      sim.note(`* ${creates ? "FT.CREATE" : "FT.DROPINDEX"} on ${server.name}: ${reply}`);
      if (this.#recordChange(creates, String(reply))) creates = !creates;
      await this.#switchAlias(creates ? PERMANENT : sim.random.pick([PERMANENT, TRANSIENT]));
    }
  }

  /** Also changes the synonyms, on which the nodes must agree. */
  async #switchAlias(name: string): Promise<void> {
    const { sim, servers } = this.cluster;
    const server = sim.random.pick(servers);
    if (!server.isRunning) return;
    const reply = await server.call("FT.ALIASUPDATE", ALIAS, name);
    sim.note(`* FT.ALIASUPDATE to ${name} on ${server.name}: ${reply}`);
    if (reply !== "OK" || !server.isRunning) return;
    const updated = await server.call("FT.SYNUPDATE", ALIAS, "group", `word${++this.counts.aliasSwitches}`);
    sim.note(`* FT.SYNUPDATE on ${server.name}: ${updated}`);
  }

  /** Returns true if the reply shows that the index now exists after a creation, or is gone after a drop. */
  #recordChange(creates: boolean, reply: string): boolean {
    if (reply === "OK") {
      this.counts[creates ? "indexCreations" : "indexDrops"]++;
      this.#expectedMark = creates ? this.#lastMark : 0;
      return true;
    }
    if ((creates ? /Index already exists/ : NO_SUCH_INDEX).test(reply)) return true;
    const lacksMemory = this.options.fillsMemory && reply.startsWith("-OOM");
    if (!FAULT_ERRORS.test(reply) && !reply.startsWith("-MISCONF") && !lacksMemory)
      throw new Error(`unexpected reply to a change of an index: ${reply}`);
    // The change may have reached some nodes.
    this.#expectedMark = undefined;
    this.#hasUnansweredChange ||= reply === NO_REPLY;
    return false;
  }

  /** The name of the last field, the mark, identifies the request. */
  creation(name: string): Argument[] {
    const { keyType } = this.options;
    const field = (alias: string): string[] => [keyType === "HASH" ? alias : `$.${alias}`, "AS", alias];
    const algorithm = this.cluster.sim.random.pick(["FLAT", "HNSW"]);
    return [
      ["FT.CREATE", name, "ON", keyType, "PREFIX", 1, DOCUMENT_PREFIX, "SCHEMA"],
      [...field("id"), "NUMERIC", "SORTABLE"],
      [...field("group"), "TAG"],
      [...field("vector"), "VECTOR", algorithm, 6, "TYPE", "FLOAT32", "DIM", 1, "DISTANCE_METRIC", "L2"],
      [...field(`mark${++this.#lastMark}`), "TAG"],
    ].flat();
  }

  /** All nodes must have the same definitions. Where writes are durable, no acknowledged change may be lost. */
  async agreementProblem(): Promise<string | undefined> {
    const { servers } = this.cluster;
    const all = await Promise.all(servers.map(marksOn));
    const texts = all.map((marks) => JSON.stringify([...marks]));
    const odd = texts.findIndex((text) => text !== texts[0]);
    if (odd >= 0)
      return `${servers[0]!.name} has the indexes ${texts[0]}, and ${servers[odd]!.name} has ${texts[odd]}`;
    const marks = all[0]!;
    const definitions = await Promise.all(servers.map(definitionsOn));
    if (new Set(definitions).size > 1)
      return `the nodes have different definitions: ${definitions.join("; ")}`;
    this.names = [...marks.keys()];
    if ([...marks.values()].some(Number.isNaN)) return `FT.INFO fails for one of ${texts[0]}`;
    if (!this.losses.isDurable) return undefined;
    if (!marks.has(PERMANENT)) return "the permanent index is lost";
    if (definitions[0]!.split("ALIASES").length > 2) return "both indexes have the alias";
    // A request without a reply can run after a later one.
    if (this.#expectedMark === undefined || this.#hasUnansweredChange) return undefined;
    const mark = marks.get(TRANSIENT) ?? 0;
    return mark === this.#expectedMark
      ? undefined
      : `the transient index has the mark ${mark}, not ${this.#expectedMark}`;
  }
}

const definitionsOn = async (server: Server): Promise<string> =>
  ((await server.must("FT._LIST", "WITHDEFINITIONS")) as string[][]).map(String).toSorted().join();

/** Returns the mark of each index by its name. The mark is NaN if FT.INFO fails. */
async function marksOn(server: Server): Promise<Map<string, number>> {
  const marks = new Map<string, number>();
  for (const name of ((await server.must("FT._LIST")) as string[]).toSorted())
    marks.set(name, Number(/\bmark(\d+)/.exec(String(await server.call("FT.INFO", name)))?.[1]));
  return marks;
}
