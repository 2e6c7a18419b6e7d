// Tests the dry run of the ownership transfer that ends an atomic slot migration. The dry run happens first,
// because clients have to wait during the real transfer. The dry run must give the same replies as the real
// requests and change nothing.
import { expect, test } from "bun:test";
import { formatNodesConf } from "../../../../src/cluster/nodes-conf.ts";
import { dryRun } from "../../../../src/cluster/requests/dry-run.ts";
import { A, B, OneNode, START_MS, THREE_MASTERS } from "../one-node.ts";

const SLOTS = [0, 1, 5];
const AS_TARGET = THREE_MASTERS.replace("myself,", "").replace(" master - 0 1 2", " myself,master - 0 1 2");

test("a dry run on the source and the target returns the real replies and changes no state", () => {
  const source = new OneNode(THREE_MASTERS);
  const target = new OneNode(AS_TARGET);
  for (const node of [source, target]) node.wait(2500);
  const before = [source, target].map(({ state }) => formatNodesConf(state as never));
  const freeze = { type: "freezeSlots", slots: SLOTS, node: B, epoch: 4 } as const;
  const give = { type: "giveSlots", slots: SLOTS, node: B, epoch: 4 } as const;
  const take = { type: "takeSlots", slots: SLOTS, source: A, epoch: 4 } as const;
  expect(dryRun(source.state, [freeze, give], START_MS)).toEqual([{ status: "OK" }, { status: "OK" }]);
  expect(dryRun(target.state, [take], START_MS)).toEqual([{ status: "OK" }]);
  expect([source, target].map(({ state }) => formatNodesConf(state as never))).toEqual(before);
  expect([source.ask(freeze), source.ask(give)]).toEqual([{ status: "OK" }, { status: "OK" }]);
});
