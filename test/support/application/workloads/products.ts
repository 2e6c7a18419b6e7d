// Products that redis-om saves and finds, and their embeddings with a KNN search. A product is written once. Each
// search returns every acknowledged match, in order, and no product that was never written.
import { type RedisClientConnection, Repository, Schema } from "redis-om";
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { eventually } from "../../eventually.ts";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import { createClient } from "../../redis-om.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { isExplainedByFault, REQUEST_TIMEOUT_MS, RoutedClient, within } from "../routed-client.ts";
import {
  type Interval,
  PINNED_DATABASE,
  type PortableContext,
  type PortableKind,
  type Workload,
} from "../workload.ts";

const SCHEMA = new Schema("product", { price: { type: "number", sortable: true }, name: { type: "text" } });
const VECTOR_INDEX = "embeddings";
const VECTOR_PREFIX = "embedding:";
const VECTOR_SCHEMA = `PREFIX 1 ${VECTOR_PREFIX} SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2`;
/** A search of a step covers this many of the latest products. */
const SEARCHED_COUNT = 10;
/** A checkpoint keeps this many. */
const KEPT_COUNT = 200;

/** A product's ID is also its price and its position in the vector space. */
const vectorOf = (id: number): Uint8Array => new Uint8Array(Float32Array.of(id, 1).buffer);

/** Finds the products that are nearest to the next one, which are the latest. */
const knnRequest = (nextId: number, count: number) => [
  "FT.SEARCH",
  VECTOR_INDEX,
  `*=>[KNN ${count} @v $v AS distance]`,
  ..."SORTBY distance NOCONTENT DIALECT 2 LIMIT 0".split(" "),
  count,
  ..."PARAMS 2 v".split(" "),
  vectorOf(nextId),
];

const idsIn = (reply: unknown): number[] =>
  (reply as string[]).slice(1).map((key) => Number(key.split(":")[1]));

/** The products that one index must or may have. */
class Ledger {
  readonly acknowledged = new Set<number>();
  /** A write without a reply may take effect at any time. */
  readonly uncertain = new Set<number>();

  /** Checks the IDs that a search has found, highest first. It must have found all products from `firstId` on. */
  problems(what: string, found: readonly number[], firstId = 0): string[] {
    const required = [...this.acknowledged].filter((id) => id >= firstId || found.includes(id));
    const expected = [...required, ...found.filter((id) => this.uncertain.has(id))];
    const sorted = [...new Set(expected)].toSorted((a, b) => b - a);
    return Bun.deepEquals(found, sorted) ? [] : [`${what} finds ${found.join()} instead of ${sorted.join()}`];
  }
}

class ProductWorkload implements Workload<Interval> {
  readonly counts = { "redis-om searches": 0, "KNN searches": 0, "stale results": 0, "restored products": 0 };
  readonly #client: RoutedClient;
  #connection: RedisClientConnection | undefined;
  #products = new Ledger();
  #vectors = new Ledger();
  #nextId = 0;
  #wrongResults: string[] = [];

  constructor(private readonly context: PortableContext) {
    const { entries, access, database, scope } = context;
    this.#client = new RoutedClient(entries, access, REQUEST_TIMEOUT_MS, database);
    scope.defer(() => {
      this.#client.close();
      this.#disconnect();
    });
  }

  /** redis-om does not create its index if a key says that the index exists. */
  async createIndexes(): Promise<boolean> {
    const { admin } = this.context;
    if (!(await admin.must<string[]>("FT._LIST")).includes(VECTOR_INDEX))
      await admin.must("FT.CREATE", VECTOR_INDEX, ...VECTOR_SCHEMA.split(" "));
    return (await this.#use((repository) => repository.createIndex().then(() => true))) === true;
  }

  adopt(earlier: ProductWorkload): void {
    [this.#products, this.#vectors, this.#nextId] = [earlier.#products, earlier.#vectors, earlier.#nextId];
  }

  async begin(): Promise<void> {}

  async step(): Promise<boolean> {
    const id = this.#nextId++;
    const results = await Promise.all([this.#stepProduct(id), this.#stepVector(id)]);
    return !results.includes(false);
  }

  async #stepProduct(id: number): Promise<boolean> {
    const saved = await this.#use((repository) =>
      repository.save(String(id), { price: id, name: "wooden chairs" }),
    );
    this.#products[saved ? "acknowledged" : "uncertain"].add(id);
    const found = saved && (await this.#findProducts(id - SEARCHED_COUNT));
    if (found === undefined) return false;
    this.#wrongResults.push(...this.#products.problems("redis-om", found, id - SEARCHED_COUNT));
    this.counts["redis-om searches"]++;
    return true;
  }

  async #stepVector(id: number): Promise<boolean> {
    const { kind } = await this.#client.send("HSET", VECTOR_PREFIX + id, "v", vectorOf(id));
    if (kind !== "refused") this.#vectors[kind].add(id);
    if (kind !== "acknowledged") return false;
    const outcome = await this.#client.send(...knnRequest(id + 1, SEARCHED_COUNT));
    if (outcome.kind !== "acknowledged") return false;
    this.#wrongResults.push(...this.#vectors.problems("KNN", idsIn(outcome.reply), id + 1 - SEARCHED_COUNT));
    this.counts["KNN searches"]++;
    return true;
  }

  #findProducts(firstId: number): Promise<number[] | undefined> {
    return this.#use(async (repository) => {
      const search = repository.search().where("name").matches("chair").and("price").gte(firstId);
      const products = await search.sortDescending("price").all({ pageSize: 10_000 });
      return products.map(({ price }) => Number(price));
    });
  }

  /** Resolves to undefined after a fault. The next call then connects to any entry. Rejects on other error replies. */
  async #use<T>(work: (repository: Repository) => Promise<T>): Promise<T | undefined> {
    const { entries, access, database, random } = this.context;
    const { tls, username, password } = access;
    try {
      if (this.#connection === undefined) {
        const socket = { ...random.pick(entries), ...tls, tls: tls !== undefined, reconnectStrategy: false };
        this.#connection = createClient({ socket, username, password, database }).on("error", () => {});
        await within(REQUEST_TIMEOUT_MS, this.#connection.connect());
      }
      return await within(REQUEST_TIMEOUT_MS, work(new Repository(SCHEMA, this.#connection)));
    } catch (error) {
      const isReply = error instanceof Error && error.constructor.name === "ErrorReply";
      if (isReply && !isExplainedByFault(`-${error.message}`)) throw error;
      this.#disconnect();
      return undefined;
    }
  }

  #disconnect(): void {
    if (this.#connection?.isOpen) this.#connection.disconnect().catch(() => {});
    this.#connection = undefined;
  }

  async verify(period: Interval): Promise<void> {
    const { admin } = this.context;
    await untilNoProblems("both indexes have every product", async () => [
      ...this.#products.problems("redis-om", (await this.#findProducts(0)) ?? []),
      ...this.#vectors.problems("KNN", idsIn(await admin.must(...knnRequest(this.#nextId, 10_000)))),
    ]);
    // Only a master that has been replaced may give a stale answer (docs/developers/search.md).
    const isSteady = await period.readSlotSteadiness();
    if (isSteady(pinnedSlotOf(PINNED_DATABASE)!)) assertNone(this.#wrongResults);
    this.counts["stale results"] += this.#wrongResults.splice(0).length;
    for (const [prefix, { acknowledged }] of [
      ["product:", this.#products],
      [VECTOR_PREFIX, this.#vectors],
    ] as const) {
      const old = [...acknowledged].slice(0, -KEPT_COUNT);
      if (old.length === 0) continue;
      await untilNoProblems("the old products are removed", () =>
        admin.must("DEL", ...old.map((id) => prefix + id)).then(() => []),
      );
      for (const id of old) acknowledged.delete(id);
    }
  }

  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const [products, vectors] = [[...this.#products.acknowledged], [...this.#vectors.acknowledged]];
    const findMissing = async (restored: RoutedClient): Promise<string[]> => {
      const all = idsIn(
        await restored.must("FT.SEARCH", SCHEMA.indexName, "chair", "NOCONTENT", "LIMIT", 0, 10_000),
      );
      const nearest = idsIn(await restored.must(...knnRequest(this.#nextId, 10_000)));
      return [
        ...products.filter((id) => !all.includes(id)).map((id) => `product ${id} is missing`),
        ...vectors.filter((id) => !nearest.includes(id)).map((id) => `vector ${id} is missing`),
      ];
    };
    return async (server) => {
      const restored = server.inDatabase(this.context.database);
      await untilNoProblems("the restored indexes are whole", () => findMissing(restored)).finally(() =>
        restored.close(),
      );
      this.counts["restored products"] += products.length;
    };
  }
}

export const products: PortableKind = {
  name: "products",
  // The proxy allows a search only to a user who may read all keys.
  rules: "~* +select +get +set +unlink +hset +json.set +ft.create +ft.dropindex +ft.search",
  minimums: { "redis-om searches": 100, "KNN searches": 100, "restored products": 10 },
  async start(context) {
    const workload = new ProductWorkload(context);
    await eventually(() => workload.createIndexes(), SETTLE_MS, "the indexes exist");
    return workload;
  },
};
