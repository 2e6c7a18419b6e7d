import { expect, test } from "bun:test";
import { sparkline } from "../../../../src/commands/server/sparkline.ts";

const columns = (values: readonly number[]): { value: number; label: string }[] =>
  values.map((value, i) => ({ value, label: `${values.length - i}s` }));

test("column heights are drawn as in redis-server", () => {
  const drawn = sparkline(columns([53, 187, 20, 300, 250, 3]), 80);
  expect(drawn).toBe("   #_ \n o || \n | || \n#|_||_\n      \n654321\nssssss\n");
});

test("equal values are drawn at the bottom, and a graph that is too wide wraps", () => {
  expect(sparkline(columns([7, 7, 7]), 2)).toBe("  \n  \n  \n__\n  \n32\nss\n\n \n \n \n_\n \n1\ns\n");
});
