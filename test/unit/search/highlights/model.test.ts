// Compares the highlights and summaries of random texts and queries with a naive model.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, must } = searchNode(fileScope());
const peer = new Peer(node);

/** The words of one family have the same stem. */
const FAMILIES = [
  ["walk", "walks", "walked", "walking"],
  ["river", "rivers"],
  ["wall", "walls"],
  ...["rider", "crème", "creme", "река", "рука", "日本語", "a😀b", "two_parts"].map((word) => [word]),
];
const WORDS = FAMILIES.flat();
const STOP_WORDS = ["the", "of"];
const GAPS = [" ", " ", ", ", "-", "  ", "<", ".\t"];
const FIELDS = ["a", "b"];

interface Condition {
  readonly query: string;
  matches(word: string, field: string): boolean;
}

function distance(a: string[], b: string[]): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (const [i, letter] of a.entries()) {
    const next = [i + 1];
    for (const [j, other] of b.entries())
      next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, row[j]! + Number(letter !== other)));
    row = next;
  }
  return row.at(-1)!;
}

function leafOf(random: Random): Condition {
  const [word, second] = [random.pick(WORDS), random.pick(WORDS)];
  const letters = Array.from(word);
  const [head, tail] = [letters.slice(0, 3).join(""), letters.slice(-2).join("")];
  const edits = "%".repeat(random.between(1, 3));
  return random.pick<Condition>([
    { query: word, matches: (other) => FAMILIES.some((each) => each.includes(word) && each.includes(other)) },
    { query: `"${word} ${second}"`, matches: (other) => other === word || other === second },
    { query: `${head}*`, matches: (other) => other.startsWith(head) },
    { query: `*${tail}`, matches: (other) => other.endsWith(tail) },
    { query: `*${tail}*`, matches: (other) => other.includes(tail) },
    { query: edits + word + edits, matches: (other) => distance(letters, Array.from(other)) <= edits.length },
  ]);
}

function conditionOf(random: Random, depth: number): Condition {
  const field = random.pick(FIELDS);
  if (depth === 0) {
    const leaf = leafOf(random);
    if (random.chance(0.7)) return leaf;
    return {
      query: `@${field}:(${leaf.query})`,
      matches: (word, own) => own === field && leaf.matches(word, own),
    };
  }
  const [a, b] = [conditionOf(random, random.below(depth)), conditionOf(random, random.below(depth))];
  const matches = (word: string, own: string): boolean => a.matches(word, own) || b.matches(word, own);
  return random.pick<Condition>([
    { query: `(${a.query}) (${b.query})`, matches },
    { query: `(${a.query})|(${b.query})`, matches },
    { query: `(${a.query}) (-(${b.query}))`, matches: a.matches },
  ]);
}

interface Word {
  readonly text: string;
  readonly gap: string;
  readonly isMatch: boolean;
}

const marked = ({ text, isMatch }: Word): string => (isMatch ? `[${text}]` : text);

function summaryOf(words: readonly Word[], fragments: number, length: number): string {
  const show = (from: number, to: number): string =>
    words
      .slice(from, to)
      .map((word) => marked(word) + word.gap.replace(/\s+/g, " "))
      .join("") + marked(words[to]!);
  const groups: number[][] = [];
  for (const [at, { isMatch }] of words.entries())
    if (isMatch && at < (groups.at(-1)?.[0] ?? -length) + length) groups.at(-1)!.push(at);
    else if (isMatch) groups.push([at]);
  if (groups.length === 0) {
    const shown = fragments * length;
    return words.length > shown
      ? `${show(0, shown - 1)}|`
      : show(0, words.length - 1) + words.at(-1)!.gap.replace(/\s+/g, " ");
  }
  const rank = (group: number[]): number =>
    1000 * new Set(group.map((at) => words[at]!.text.toLowerCase())).size + group.length;
  const best = new Set(groups.toSorted((a, b) => rank(b) - rank(a)).slice(0, fragments));
  const chosen = groups.filter((group) => best.has(group));
  let [summary, previous] = ["", -1];
  for (const [i, group] of chosen.entries()) {
    let [from, to] = [group[0]!, group.at(-1)!];
    for (let spare = length - (to - from + 1); spare >= 2; spare -= 2) {
      if (from - 1 > previous) from--;
      if (to + 1 < (chosen[i + 1]?.[0] ?? words.length)) to++;
    }
    summary += `${show(from, to)}|`;
    previous = to;
  }
  return summary;
}

test.each(pickSeeds(3))("seed %d", (seed) => {
  const random = new Random(seed);
  must("FLUSHALL; FT.CREATE i SCHEMA a TEXT b TEXT");
  for (let round = 0; round < 200; round++) {
    const { query, matches } = conditionOf(random, random.below(3));
    const field = random.pick(FIELDS);
    const words = Array.from({ length: random.between(1, 40) }, (): Word => {
      const word = random.pick([...WORDS, ...STOP_WORDS]);
      const isMatch = !STOP_WORDS.includes(word) && matches(word, field);
      return { text: random.chance(0.2) ? word.toUpperCase() : word, gap: random.pick(GAPS), isMatch };
    });
    peer.must("HSET", "d", field, words.map(({ text, gap }) => text + gap).join(""));
    const search = (...options: string[]): string[] => {
      const common = ["RETURN", "1", field, "DIALECT", "2", "HIGHLIGHT", "TAGS", "[", "]"];
      const reply = peer.must("FT.SEARCH", "i", `~(${query})`, ...common, ...options);
      return [query, Buffer.from(reply, "latin1").toString().split("\r\n").at(-2)!];
    };
    expect(search()).toEqual([query, words.map((word) => marked(word) + word.gap).join("")]);
    const [fragments, length] = [random.between(1, 4), random.between(1, 12)];
    expect(search("SUMMARIZE", "FRAGS", `${fragments}`, "LEN", `${length}`, "SEPARATOR", "|")).toEqual([
      query,
      summaryOf(words, fragments, length),
    ]);
  }
});
