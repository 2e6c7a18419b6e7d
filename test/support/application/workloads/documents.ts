// JSON documents with a search index. Each document has its last acknowledged version, or that of an uncertain
// write, and each search or cursor returns exactly the matching documents. A document is written at most once per
// period, so that no later write hides a loss.
import { eventually } from "../../eventually.ts";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import type { Plain } from "../../resp.ts";
import { valueIn } from "../../search/bare-node.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { type Outcome, RoutedClient } from "../routed-client.ts";
import type { Interval, PortableContext, PortableKind, Workload } from "../workload.ts";

const PREFIX = "app:document:";
const INDEX = "documents";
/** Searches use this name of the index, and aggregations its own name. */
const ALIAS = "live-documents";
const SCHEMA = "$.version AS version NUMERIC $.color AS color TAG $.title AS title TEXT";
const COLORS = ["red", "green", "blue"];
const WORDS = ["table", "chair", "lamp", "shelf", "sofa"];
/** Above this number of documents, a step deletes a document instead of updating it. */
const TARGET_COUNT = 200;
const STEPS_PER_SEARCH = 3;
/** The share of the searches that are aggregations with a cursor. */
const CURSOR_SHARE = 0.3;
const CURSOR_OPTIONS = "LOAD 2 @__key @version WITHCURSOR COUNT 25 MAXIDLE 30000";
const GROUPING = "GROUPBY 1 @color REDUCE COUNT 0 AS count REDUCE SUM 1 @version AS sum";

/** A version determines the whole document. Null stands for a missing document. */
type Version = number | null;
type Versions = ReadonlyMap<string, readonly Version[]>;

const documentOf = (version: number) => ({
  version,
  color: COLORS[version % COLORS.length]!,
  title: `wooden ${WORDS[version % WORDS.length]}`,
});

interface Query {
  readonly text: string;
  matches(document: ReturnType<typeof documentOf>): boolean;
}

const QUERIES: readonly Query[] = [
  { text: "@version:[0 +inf]", matches: () => true },
  ...COLORS.map((name): Query => ({ text: `@color:{${name}}`, matches: ({ color }) => color === name })),
  ...WORDS.map((word): Query => ({ text: `@title:${word}`, matches: ({ title }) => title.endsWith(word) })),
];

const searchRequest = ({ text }: Query) => [
  "FT.SEARCH",
  ALIAS,
  text,
  "RETURN",
  1,
  "version",
  "LIMIT",
  0,
  10_000,
];

/** Returns a description of each wrong result, by key. Throws if the total or a repeated key is wrong. */
function compareAnswer(query: Query, answer: Plain, possible: Versions): Map<string, string> {
  const [total, ...rest] = answer as readonly Plain[];
  const found = new Map<string, Version>();
  for (let i = 0; i < rest.length; i += 2) found.set(rest[i] as string, Number((rest[i + 1] as string[])[1]));
  if (total !== found.size || rest.length !== 2 * found.size)
    throw new Error(
      `${query.text} counts ${String(total)}, with ${rest.length / 2} results for ${found.size} keys`,
    );
  const wrong = new Map<string, string>();
  for (const key of new Set([...possible.keys(), ...found.keys()])) {
    const versions = possible.get(key) ?? [null];
    const results = versions.map((each) => (each !== null && query.matches(documentOf(each)) ? each : null));
    const result = found.get(key) ?? null;
    if (!results.includes(result))
      wrong.set(
        key,
        `${query.text} finds ${key} as version ${result}, but it has ${JSON.stringify(versions)}`,
      );
  }
  return wrong;
}

/** Compares the count and the sum of the versions of each color with the stored documents. */
async function compareGroups(client: RoutedClient, stored: Versions): Promise<string[]> {
  const [, ...rows] = await client.must<Plain[]>("FT.AGGREGATE", INDEX, "*", ...GROUPING.split(" "));
  const found = rows.map((row) => ["color", "count", "sum"].map((name) => valueIn(row, name)).join(" "));
  const versions = [...stored.values()].flat().filter((version) => version !== null);
  const expected = [...Map.groupBy(versions, (version) => documentOf(version).color)].map(
    ([color, group]) => `${color} ${group.length} ${group.reduce((sum, version) => sum + version)}`,
  );
  return Bun.deepEquals(found.toSorted(), expected.toSorted())
    ? []
    : [`the groups are ${found.join(", ")}, but must be ${expected.join(", ")}`];
}

/** Reads the documents, and compares them with the possible versions and with the answers to all queries. */
async function inspect(client: RoutedClient, possible: Versions) {
  const problems: string[] = [];
  const stored = new Map<string, Version[]>();
  const read = async ([key, versions]: readonly [string, readonly Version[]]): Promise<void> => {
    const text = await client.must<string | null>("JSON.GET", key);
    const document = text === null ? null : JSON.parse(text);
    const version: Version = document?.version ?? null;
    stored.set(key, [version]);
    if (
      !versions.includes(version) ||
      !Bun.deepEquals(document, version === null ? null : documentOf(version))
    )
      problems.push(`${key} is ${text}, but must have one of the versions ${JSON.stringify(versions)}`);
  };
  await Promise.all([...possible].map(read));
  for (const query of QUERIES)
    problems.push(...compareAnswer(query, await client.must(...searchRequest(query)), stored).values());
  problems.push(...(await compareGroups(client, stored)));
  return { problems, stored };
}

class DocumentWorkload implements Workload<Interval> {
  readonly counts = {
    writes: 0,
    "uncertain writes": 0,
    searches: 0,
    cursors: 0,
    "stale results": 0,
    "restored documents": 0,
  };
  readonly #client: RoutedClient;
  /** Starts at another host than `#client`, so that nodes forward its reads. */
  readonly #cursorReader: RoutedClient;
  #possible = new Map<string, readonly Version[]>();
  /** The documents that this period may still write. */
  #writable: string[] = [];
  /** The documents whose uncertain write has had a whole period to arrive when this period ends. */
  #uncertain: string[] = [];
  readonly #wrongResults = new Map<string, string>();
  #nextVersion = 0;

  constructor(private readonly context: PortableContext) {
    const { entries, access, database } = context;
    this.#client = new RoutedClient(entries, access).inDatabase(database);
    this.#cursorReader = new RoutedClient(entries.toReversed(), access).inDatabase(database);
    for (const client of [this.#client, this.#cursorReader]) context.scope.defer(() => client.close());
  }

  adopt(earlier: DocumentWorkload): void {
    [this.#possible, this.#nextVersion] = [earlier.#possible, earlier.#nextVersion];
  }

  async begin(): Promise<void> {
    const keys = [...this.#possible.keys()];
    const isCertain = (key: string): boolean => this.#possible.get(key)!.length === 1;
    this.#writable = this.context.random.shuffle(keys.filter(isCertain));
    this.#uncertain = keys.filter((key) => !isCertain(key));
  }

  async step(): Promise<boolean> {
    const version = this.#nextVersion++;
    const isWritten = await this.#write(version);
    return version % STEPS_PER_SEARCH === 0 ? (await this.#search()) && isWritten : isWritten;
  }

  async #write(version: number): Promise<boolean> {
    const { random } = this.context;
    const existing = random.chance(0.7) ? this.#writable.pop() : undefined;
    const key = existing ?? `${PREFIX}${version}`;
    const next =
      existing !== undefined && (this.#possible.size > TARGET_COUNT || random.chance(0.2)) ? null : version;
    const before = this.#possible.get(key) ?? [null];
    this.#possible.set(key, [...before, next]);
    const verb = random.pick(["JSON.SET", "JSON.MERGE"]);
    const request = next === null ? ["JSON.DEL", key] : [verb, key, "$", JSON.stringify(documentOf(next))];
    const { kind } = await this.#client.send(...request);
    if (kind === "uncertain") this.counts["uncertain writes"]++;
    else this.#possible.set(key, kind === "acknowledged" ? [next] : before);
    if (kind === "acknowledged") this.counts.writes++;
    return kind === "acknowledged";
  }

  async #search(): Promise<boolean> {
    const { random } = this.context;
    const query = random.pick(QUERIES);
    const usesCursor = random.chance(CURSOR_SHARE);
    const outcome = await (usesCursor ? this.#readCursor(query) : this.#client.send(...searchRequest(query)));
    if (outcome.kind !== "acknowledged") return false;
    for (const [key, text] of compareAnswer(query, outcome.reply, this.#possible))
      this.#wrongResults.set(key, text);
    this.counts[usesCursor ? "cursors" : "searches"]++;
    return true;
  }

  /** Reads an aggregation's cursor to its end, and returns the rows in the form of a search's reply. */
  async #readCursor({ text }: Query): Promise<Outcome> {
    const answer: Plain[] = [];
    let outcome = await this.#client.send("FT.AGGREGATE", INDEX, text, ...CURSOR_OPTIONS.split(" "));
    while (outcome.kind === "acknowledged") {
      const [[total, ...rows], id] = outcome.reply as [[number, ...Plain[]], number];
      if (answer.length === 0) answer.push(total);
      for (const row of rows) answer.push(valueIn(row, "__key"), ["version", valueIn(row, "version")]);
      if (id === 0) return { kind: "acknowledged", reply: answer };
      outcome = await this.#cursorReader.send("FT.CURSOR", "READ", INDEX, id);
    }
    return outcome;
  }

  async verify(period: Interval): Promise<void> {
    let stored: Versions = new Map();
    await untilNoProblems("the documents and the index are right", async () => {
      const inspection = await inspect(this.context.admin, this.#possible);
      stored = inspection.stored;
      return inspection.problems;
    });
    // Only a master that has been replaced may give a stale answer (docs/developers/search.md).
    const isSteady = await period.readSteadiness();
    assertNone([...this.#wrongResults].filter(([key]) => isSteady(key)).map(([, text]) => text));
    this.counts["stale results"] += this.#wrongResults.size;
    this.#wrongResults.clear();
    for (const key of this.#uncertain) this.#possible.set(key, stored.get(key)!);
    for (const [key, versions] of this.#possible)
      if (versions.every((version) => version === null)) this.#possible.delete(key);
  }

  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const before = new Map(this.#possible);
    return async (restored) => {
      const possible = new Map(this.#possible);
      for (const [key, versions] of possible)
        possible.set(key, [...(before.get(key) ?? [null]), ...versions]);
      // A search gets TRYAGAIN until the index is built.
      const { problems, stored } = await eventually(() => inspect(restored, possible), SETTLE_MS, "a search");
      assertNone(problems);
      this.counts["restored documents"] += [...stored.values()].filter(
        ([version]) => version !== null,
      ).length;
    };
  }
}

export const documents: PortableKind = {
  name: "documents",
  rules: `~${PREFIX}* +json.set +json.merge +json.del +ft.search +ft.aggregate +ft.cursor`,
  minimums: { writes: 200, searches: 50, cursors: 20, "restored documents": 10 },
  async start(context) {
    const { admin } = context;
    const create = async (): Promise<unknown> =>
      (await admin.must<string[]>("FT._LIST")).includes(INDEX) ||
      admin.must("FT.CREATE", INDEX, "ON", "JSON", "PREFIX", 1, PREFIX, "SCHEMA", ...SCHEMA.split(" "));
    await eventually(create, SETTLE_MS, "the index exists");
    await eventually(() => admin.must("FT.ALIASUPDATE", ALIAS, INDEX), SETTLE_MS, "the alias exists");
    return new DocumentWorkload(context);
  },
};
