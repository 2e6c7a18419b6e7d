// Vector sets in several slots, whose elements come and go. A search for the vector of an acknowledged element finds
// that element with its attributes, and an element whose removal was acknowledged stays away.
import { Random } from "../../random.ts";
import { normalVector } from "../../search/vectors.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { RoutedClient } from "../routed-client.ts";
import type { Interval, PortableContext, PortableKind, Workload } from "../workload.ts";

const PREFIX = "app:embedding:";
const QUANTIZATIONS = ["Q8", "NOQUANT", "BIN"];
const SET_COUNT = 6;
const DIMENSIONS = 64;
/** Beyond this number of elements, each step also removes the oldest. */
const KEPT_ELEMENTS = 60;

/** An ID determines the element's set, vector and attributes. */
const keyOf = (id: number): string => `${PREFIX}${id % SET_COUNT}`;
const vectorOf = (id: number) => ["VALUES", DIMENSIONS, ...normalVector(new Random(id), DIMENSIONS)];
const attributesOf = (id: number): string => JSON.stringify({ id });
const searchFor = (id: number) => ["VSIM", keyOf(id), ...vectorOf(id), "COUNT", 1, "WITHATTRIBS"];
const isMatch = (id: number, reply: unknown): boolean =>
  Bun.deepEquals(reply, [String(id), attributesOf(id)]);

class EmbeddingWorkload implements Workload<Interval> {
  readonly counts = { additions: 0, removals: 0, searches: 0, "stale results": 0, "restored elements": 0 };
  readonly #client: RoutedClient;
  /** A required element is also a possible one. */
  readonly #required = new Set<number>();
  readonly #possible = new Set<number>();
  /** The elements that a backup must contain, and that therefore stay. */
  #protected: ReadonlySet<number> = new Set();
  readonly #missed = new Set<number>();
  #nextId = 0;

  constructor(private readonly context: PortableContext) {
    this.#client = new RoutedClient(context.entries, context.access).inDatabase(context.database);
    context.scope.defer(() => this.#client.close());
  }

  async begin(): Promise<void> {}

  async step(): Promise<boolean> {
    if (!(await this.#add(this.#nextId++))) return false;
    const removable = [...this.#required.difference(this.#protected)];
    if (removable.length > KEPT_ELEMENTS && !(await this.#remove(removable[0]!))) return false;
    return await this.#search(this.context.random.pick([...this.#required]));
  }

  async #add(id: number): Promise<boolean> {
    this.#possible.add(id);
    const options = [QUANTIZATIONS[id % QUANTIZATIONS.length]!, "SETATTR", attributesOf(id)];
    const { kind } = await this.#client.send("VADD", keyOf(id), ...vectorOf(id), id, ...options);
    if (kind === "refused") this.#possible.delete(id);
    if (kind !== "acknowledged") return false;
    this.#required.add(id);
    this.counts.additions++;
    return true;
  }

  async #remove(id: number): Promise<boolean> {
    this.#required.delete(id);
    const { kind } = await this.#client.send("VREM", keyOf(id), id);
    if (kind === "refused") this.#required.add(id);
    if (kind !== "acknowledged") return false;
    this.#possible.delete(id);
    this.counts.removals++;
    return true;
  }

  async #search(id: number): Promise<boolean> {
    const outcome = await this.#client.send(...searchFor(id));
    if (outcome.kind !== "acknowledged") return false;
    if (!isMatch(id, outcome.reply)) this.#missed.add(id);
    this.counts.searches++;
    return true;
  }

  async #findInvented(): Promise<string[]> {
    const read = (_: unknown, i: number) => this.context.admin.must<string[]>("VRANGE", keyOf(i), "-", "+");
    const stored = (await Promise.all(Array.from({ length: SET_COUNT }, read))).flat().map(Number);
    return stored.filter((id) => !this.#possible.has(id)).map((id) => `${keyOf(id)} must not have ${id}`);
  }

  async verify(period: Interval): Promise<void> {
    await untilNoProblems("the vector sets are right", async () => [
      ...(await findLost(this.context.admin, [...this.#required])),
      ...(await this.#findInvented()),
    ]);
    // Only a master that has been replaced may give a stale answer.
    const isSteady = await period.readSteadiness();
    assertNone([...this.#missed].filter((id) => isSteady(keyOf(id))).map(missText));
    this.counts["stale results"] += this.#missed.size;
    this.#missed.clear();
  }

  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const required = (this.#protected = new Set(this.#required));
    return async (restored) => {
      assertNone(await findLost(restored, [...required]));
      this.counts["restored elements"] += required.size;
      this.#protected = new Set();
    };
  }
}

const missText = (id: number): string => `a search in ${keyOf(id)} misses ${id}`;

async function findLost(client: RoutedClient, ids: readonly number[]): Promise<string[]> {
  const replies = await Promise.all(ids.map((id) => client.must(...searchFor(id))));
  return ids.filter((id, i) => !isMatch(id, replies[i])).map(missText);
}

export const embeddings: PortableKind = {
  name: "embeddings",
  rules: `~${PREFIX}* +vadd +vrem +vsim`,
  minimums: { additions: 200, removals: 50, searches: 200, "restored elements": 5 },
  start: async (context) => new EmbeddingWorkload(context),
};
