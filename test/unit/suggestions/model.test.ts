// Compares suggestion dictionaries with a model that scores every suggestion for every lookup.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { type Random, seeded } from "../../support/random.ts";
import type { Plain } from "../../support/resp.ts";

/** Each letter with its folded form. */
const FOLDED = new Map([..."abcsABéÉßςΣ日😀"].map((letter, i) => [letter, [..."abcsabéésσσ日😀"][i]!]));
const LETTERS = [...FOLDED.keys(), ..."aaabbb"];
const fold = (text: string): string[] => [...text].map((letter) => FOLDED.get(letter)!);
const wordOf = (random: Random, length: number): string =>
  Array.from({ length }, () => random.pick(LETTERS)).join("");

/** Returns the least Levenshtein distance between a query and any prefix of a text. */
function prefixDistance(query: readonly string[], text: readonly string[]): number {
  let row = Array.from({ length: text.length + 1 }, (_, i) => i);
  for (const letter of query) {
    const next = [row[0]! + 1];
    for (const [i, other] of text.entries())
      next.push(Math.min(next[i]! + 1, row[i + 1]! + 1, row[i]! + Number(letter !== other)));
    row = next;
  }
  return Math.min(...row);
}

interface Entry {
  readonly weight: number;
  readonly payload: string | null;
}

function completions(
  model: ReadonlyMap<string, Entry>,
  prefix: string,
  edits: number,
): [string, number, string | null][] {
  const query = fold(prefix);
  const half = query.slice(0, Math.ceil(query.length / 2)).join("");
  const scored = [...model].flatMap(([text, { weight, payload }]) => {
    const letters = fold(text);
    const distance = prefixDistance(query, letters);
    if (distance > edits) return [];
    const base = letters.length === query.length && text.startsWith(half) ? 2 ** 31 : weight;
    const gap = Math.abs(letters.length - Buffer.byteLength(prefix));
    const score = Math.fround(Math.fround(base * Math.exp(-2 * distance)) / Math.sqrt(1 + gap));
    const folded = letters.join("");
    return [{ text, score, payload, order: Buffer.from(folded === text ? text : `${folded}\0${text}`) }];
  });
  return scored
    .toSorted((a, b) => b.score - a.score || Buffer.compare(a.order, b.order))
    .map(({ text, score, payload }) => [text, score, payload]);
}

const parsed = (reply: Plain): unknown[] =>
  (reply as Plain[]).map((part, i) => (i % 3 === 1 ? Number(part) : part));

test("writes and lookups agree with the model", () =>
  seeded((random) => {
    const engine = new BloomEngine();
    const model = new Map<string, Entry>();
    const STEPS = 12_000;
    for (let step = 0; step < STEPS; step++) {
      const text = wordOf(random, 1 + random.below(7));
      // The tree grows to three levels, and then shrinks.
      if (random.below(10) < (step < STEPS / 2 ? 1 : 9)) {
        const target =
          random.below(5) === 0 ? text : (model.keys().drop(random.below(50)).next().value ?? text);
        expect(engine.reply("FT.SUGDEL", "k", target)).toBe(Number(model.delete(target)));
      } else {
        const [weight, isIncrement, payload] = [
          (random.below(12) - 2) / 3,
          random.below(2),
          random.pick(["", `p${step}`]),
        ];
        const old = model.get(text);
        model.set(text, {
          weight: Math.fround(Math.fround(weight) + isIncrement * (old?.weight ?? 0)),
          payload: payload || (old?.payload ?? null),
        });
        const options = isIncrement ? ["INCR"] : [];
        expect(engine.reply("FT.SUGADD", "k", text, weight, ...options, "PAYLOAD", payload)).toBe(model.size);
      }
      if (step % 60 !== 0) continue;
      const [prefix, edits, max] = [
        wordOf(random, random.below(6)),
        random.below(2),
        random.pick([1, 5, 10_000]),
      ];
      const options = ["WITHSCORES", "WITHPAYLOADS", "MAX", max, ...(edits ? ["FUZZY"] : [])];
      expect([prefix, edits, parsed(engine.reply("FT.SUGGET", "k", prefix, ...options))]).toEqual([
        prefix,
        edits,
        completions(model, prefix, edits).slice(0, max).flat(),
      ]);
    }
    engine.emptyBytes();
  }));
