// Tests `redis-cli --cluster fix` on each kind of interrupted slot migration. The result must be the same as
// with redis-server. Outside a soak, the test takes some of the cases that are marked `mixed`.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { describeFixCases } from "../../support/cluster-fix/compare.ts";
import { FIX_CASES } from "../../support/cluster-fix/cases.ts";
import { runDeadNodeCase } from "../../support/cluster-fix/dead-node.ts";
import { repetitions, variants } from "../../support/repetitions.ts";

const cases = variants(
  FIX_CASES.filter(({ long, mixed }) => repetitions(mixed === true, long !== true)),
  0,
  2,
  4,
  7,
);
const clusters = describeFixCases(fileScope(), [["ours", "ours"]], cases);

test("fix handles a dead master without a replica that was the target of one migration and the source of another", async () => {
  const { reference, subjects } = clusters();
  const [expected, ours] = await Promise.all([reference, ...subjects].map(runDeadNodeCase));
  expect(ours!.refused.code).toBe(1);
  expect([ours!.fix.code, ours!.after.code, ours!.returned.code]).toEqual([0, 0, 0]);
  expect(ours).toEqual(expected!);
});
