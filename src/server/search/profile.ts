// Measures one query for FT.PROFILE, and writes its reply. The engine has no counters or times per condition, so the
// tree of the query has none either.
import type { Answer } from "../../cluster/shard-queries/coverage.ts";
import type { Scan } from "../../engine/search/model.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Table } from "../../search/aggregate/run/execution.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { explain, linesOf, type QueryNode } from "../../search/query/explanation.ts";
import type { Results } from "../../search/results/model.ts";
import type { Write } from "./deferred-reply.ts";

type Entry = string | number | { readonly ms: number } | Section | readonly Section[];
type Section = ReadonlyMap<string, Entry>;

export class Profile {
  readonly #startedAtMs = monotonicMs();
  #parsingMs = 0;
  #tree: Section = new Map();
  /** Undefined if this node answers alone. */
  #shards: readonly Section[] | undefined;

  /** @param isLimited true to count the children of a union instead of listing them */
  constructor(private readonly isLimited: boolean) {}

  /** Returns a measured `parse`. A request that has waited for its index is parsed again. */
  parser<Plan extends { readonly queries?: readonly Scan[] }>(
    parse: (definition: IndexDefinition) => Plan,
  ): (definition: IndexDefinition) => Plan {
    return (definition) => {
      const startedAtMs = monotonicMs();
      const plan = parse(definition);
      const children = plan.queries!.map((query) => explain(definition, query));
      this.#tree = this.#sectionOf(
        children.length === 1 ? children[0]! : { type: "HYBRID", head: "", children },
      );
      this.#parsingMs += monotonicMs() - startedAtMs;
      return plan;
    };
  }

  onAnswers(answers: readonly Answer<Results | Table>[]): void {
    this.#shards = answers.map(
      ({ from, value }) =>
        new Map<string, Entry>([
          ["Shard ID", from],
          ["Total results", value.total],
          ["Returned rows", value.rows.length],
        ]),
    );
  }

  /** @param writeResult runs the query on this node, or writes the result of the shards */
  write(reply: Reply, writeResult: Write): void {
    const preparationMs = Math.max(0, monotonicMs() - this.#startedAtMs - this.#parsingMs);
    if (reply.protocol === 3) {
      reply.map(2);
      reply.simple("Results");
    } else reply.array(2);
    writeResult(reply);
    if (reply.protocol === 3) reply.simple("Profile");

    const shards = this.#shards;
    const own = new Map<string, Entry>([
      [`Total ${shards ? "coordinator" : "profile"} time`, { ms: monotonicMs() - this.#startedAtMs }],
      ["Parsing time", { ms: this.#parsingMs }],
      [shards ? "Fan-out time" : "Pipeline creation time", { ms: preparationMs }],
      ["Warning", "None"], // a query has a whole result, or fails
      ["Iterators profile", this.#tree],
    ]);
    const sections = new Map<string, Entry>([
      ["Shards", shards ?? [own]],
      ["Coordinator", shards ? own : new Map()],
    ]);
    writeEntry(reply, sections);
  }

  #sectionOf(node: QueryNode): Section {
    const { type, children = [], tail } = node;
    const section = new Map<string, Entry>([["Type", type]]);
    const nodes = children.filter((child) => typeof child !== "string");
    if (nodes.length === 0) {
      const words = linesOf(node).map((line) => line.trimStart());
      return section.set("Term", words.join(" "));
    }
    if (tail) section.set("Attributes", tail.replace(" => ", ""));
    if (this.isLimited && type === "UNION") return section.set("Number of child iterators", nodes.length);
    const sections = nodes.map((child) => this.#sectionOf(child));
    return section.set("Child iterators", sections);
  }
}

function writeEntry(reply: Reply, entry: Entry): void {
  if (typeof entry === "string") return reply.bulkLatin1(entry);
  if (typeof entry === "number") return reply.integer(entry);
  if ("ms" in entry) return reply.double(entry.ms.toFixed(3));
  if ("length" in entry) {
    reply.array(entry.length);
    for (const section of entry) writeEntry(reply, section);
    return;
  }
  reply.map(entry.size);
  for (const [name, value] of entry) {
    reply.simple(name);
    writeEntry(reply, value);
  }
}
