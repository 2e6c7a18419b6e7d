// Compares the replies of vector set commands that depend on rounding, on randomness or on the shape of a graph.
import type { Client } from "../../support/client.ts";
import { type Argument, plain, printable, printRequest, type Value } from "../../support/resp.ts";
import { GRAPH_FIELDS, leavesOf, textOf } from "../../support/vector-sets/contents.ts";
import { exceptFields, sameBytes, sameShape } from "./compare.ts";
import type { Compare, Probe } from "./step.ts";

/** Two servers add the products of 32-bit floats in different orders. */
const SCORE_TOLERANCE = 1e-5;
/** VSIM quantizes the vector of an element again. */
const LINK_TOLERANCE = 0.01;

interface Match {
  readonly element: string;
  readonly score: number;
  readonly attributes: string | undefined;
}

const isNear = (a: number, b: number, tolerance = SCORE_TOLERANCE): boolean => Math.abs(a - b) <= tolerance;
const hasOption = (args: readonly Argument[], option: string): boolean =>
  args.slice(3).some((arg) => String(arg).toUpperCase() === option);
const isList = ({ kind }: Value): boolean => kind === "array" || kind === "map";

/** @param reply elements with their scores */
function matchesOf(reply: Value, hasAttributes = false): Match[] {
  const [texts, width] = [leavesOf(reply).map(textOf), hasAttributes ? 3 : 2];
  return Array.from({ length: texts.length / width }, (_, i) => ({
    element: texts[width * i]!,
    score: Number(texts[width * i + 1]),
    attributes: hasAttributes ? texts[width * i + 2] : undefined,
  }));
}

/** Describes the RESP types at every level, but not which attributes are null. */
function formOf(value: Value): string {
  if ("items" in value) return `${value.kind}(${value.items.map(formOf).join()})`;
  if ("pairs" in value) return `${value.kind}(${value.pairs.flat().map(formOf).join()})`;
  return value.kind === "null" ? "bulk" : value.kind;
}

/** Compares the replies to VSIM … WITHSCORES. Ties can have any order, and COUNT can cut them anywhere. */
export function sameRanking(args: readonly Argument[]): Compare {
  return (theirs, ours) => {
    if (!isList(theirs.value) || !isList(ours.value)) return sameBytes(theirs, ours);
    if (formOf(theirs.value) !== formOf(ours.value)) return "the lengths or the types differ";
    const hasAttributes = hasOption(args, "WITHATTRIBS");
    const [expected, found] = [matchesOf(theirs.value, hasAttributes), matchesOf(ours.value, hasAttributes)];
    if (new Set(found.map(({ element }) => element)).size < found.length) return "an element is repeated";
    for (const [rank, { element, score, attributes }] of found.entries()) {
      const twin = expected.find((each) => each.element === element);
      if (!isNear(score, expected[rank]!.score)) return `the scores at rank ${rank} differ`;
      if (!isNear(score, (twin ?? expected.at(-1)!).score)) return `the element at rank ${rank} differs`;
      if (twin !== undefined && twin.attributes !== attributes)
        return `the attributes at rank ${rank} differ`;
    }
    return undefined;
  };
}

export const sameInfo: Compare = (theirs, ours) =>
  isList(theirs.value)
    ? (sameShape(theirs, ours) ?? exceptFields(...GRAPH_FIELDS)(theirs, ours))
    : sameBytes(theirs, ours);

/**
 * Returns a probe that describes a reply by its properties. An error and a null are compared byte by byte.
 * @param describe includes any violation in its text, which then differs from the text for Redis
 */
function probeOf(
  args: readonly Argument[],
  describe: (reply: Value, client: Client) => Promise<string>,
): Probe {
  return {
    name: printRequest(args),
    async find(client) {
      const { raw, value } = await client.reply(...args);
      return value.kind === "error" || value.kind === "null" ? printable(raw) : await describe(value, client);
    },
  };
}

/** Without scores, the ties are unknown. The reply must be that of the same server with scores, less the scores. */
export const unscoredProbe = (args: readonly Argument[]): Probe =>
  probeOf(args, async (reply, client) => {
    const { value } = await client.reply(...args, "WITHSCORES");
    const scored = matchesOf(value, hasOption(args, "WITHATTRIBS"));
    const expected = scored.flatMap(({ element, attributes }) => [element, attributes ?? []].flat());
    const found = leavesOf(reply).map(textOf);
    return `${formOf(reply)}${Bun.deepEquals(found, expected) ? "" : ` is not ${expected.join()}`}`;
  });

async function elementsOf(client: Client, key: Argument): Promise<string[]> {
  return leavesOf((await client.reply("VRANGE", key, "-", "+")).value).map(textOf);
}

/** VRANDMEMBER returns elements of the set, and repeats them only for a negative count. */
export const sampleProbe = (args: readonly Argument[]): Probe =>
  probeOf(args, async (reply, client) => {
    const [sample, elements] = [leavesOf(reply).map(textOf), await elementsOf(client, args[1]!)];
    const unknown = sample.filter((element) => !elements.includes(element));
    const repetitions = Number(args[2]) < 0 ? 0 : sample.length - new Set(sample).size;
    return `${formOf(reply)}, unknown: [${unknown.join()}], repetitions: ${repetitions}`;
  });

/** VLINKS returns a list for each level, with distinct other elements of the set, and the scores that VSIM gives them. */
export const linksProbe = (args: readonly Argument[]): Probe =>
  probeOf(args, async (reply, client) => {
    if (reply.kind !== "array" || reply.items.length === 0) return `no levels: ${String(plain(reply))}`;
    const [key, element] = [args[1]!, args[2]!];
    const search = await client.reply("VSIM", key, "ELE", element, "WITHSCORES", "TRUTH", "COUNT", 1000);
    const scores = new Map(matchesOf(search.value).map((match) => [match.element, match.score]));
    scores.delete(Buffer.from(element as string).toString("latin1"));
    const problems: string[] = [];
    for (const level of reply.items) {
      const scored = args.length > 3 ? matchesOf(level) : undefined;
      const linked = scored?.map((match) => match.element) ?? leavesOf(level).map(textOf);
      if (new Set(linked).size < linked.length) problems.push("a link is repeated");
      problems.push(...linked.filter((each) => !scores.has(each)).map((each) => `a link to ${each}`));
      for (const { element: other, score } of scored ?? [])
        if (!isNear(score, scores.get(other)!, LINK_TOLERANCE))
          problems.push(`${other} has the score ${score}`);
    }
    const lowest = reply.items.at(-1)!;
    const kinds = new Set(leavesOf(lowest).map(({ kind }) => kind));
    const levelKinds = new Set(reply.items.map(({ kind }) => kind));
    return `levels: ${[...levelKinds].join()}, links: ${[...kinds].join()}, problems: [${problems.join()}]`;
  });
