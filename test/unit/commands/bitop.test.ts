// Tests the BITOP operations of Redis 8 against a bit-by-bit model, on a master and on its replica.
import { expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
import { seeded } from "../../support/random.ts";

/** Returns a bit of the result, given the first source's bit and the number of set bits in the others. */
type Rule = (first: number, others: number) => boolean;

const RULES: Readonly<Record<string, Rule>> = {
  DIFF: (first, others) => first === 1 && others === 0,
  DIFF1: (first, others) => first === 0 && others > 0,
  ANDOR: (first, others) => first === 1 && others > 0,
  ONE: (first, others) => first + others === 1,
};

function combined(rule: Rule, sources: readonly Buffer[]): Buffer {
  const result = Buffer.alloc(Math.max(...sources.map(({ length }) => length)));
  for (let bit = 0; bit < result.length * 8; bit++) {
    const bits = sources.map((source) => ((source[bit >> 3] ?? 0) >> (bit & 7)) & 1);
    if (rule(bits[0]!, bits.reduce((a, b) => a + b) - bits[0]!)) result[bit >> 3]! |= 1 << (bit & 7);
  }
  return result;
}

test.each(Object.entries(RULES))("BITOP %s is propagated as commands of Redis 7.0", async (name, rule) => {
  await seeded((random) => {
    const [master, replica] = [new InProcess(), new InProcess()];
    for (let round = 0; round < 30; round++) {
      const values = [0, 1, 2, 3].map(() => random.bytes(random.pick([0, 0, 15, 65, 1024, 1025, 8193])));
      for (const [key, value] of values.entries())
        for (const node of [master, replica]) node.must("SET", key, value);
      const destination = random.below(5);
      const sources = Array.from({ length: random.between(2, 4) }, () => random.below(4));
      for (const record of master.run("BITOP", name, destination, ...sources).records) {
        expect(record.join(" ")).toMatch(/^(SET|DEL|BITOP (AND|OR|XOR)) /);
        replica.must(...record.map((word) => Buffer.from(word, "latin1")));
      }
      const bytes = combined(
        rule,
        sources.map((key) => values[key]!),
      );
      for (const node of [master, replica])
        expect(node.run("GET", destination).reply.value).toMatchObject(
          bytes.length > 0 ? { bytes } : { kind: "null" },
        );
    }
  });
});
