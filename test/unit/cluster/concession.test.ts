// A voter lifts a revocation of the in-sync lists only if the candidate has given up the revoking election.
import { expect, test } from "bun:test";
import { B, D, THREE_MASTERS } from "./one-node.ts";
import { ScriptedNode } from "./scripted-node.ts";

test("a concession from before the revoking election changes nothing", () => {
  const node = new ScriptedNode(THREE_MASTERS, { writeAcks: 1 });
  const master = node.state.nodes.get(B)!;
  Object.assign(master, { listsRevokedBy: D, listsRevokedAtEpoch: 5 });
  node.receiveExtension(D, "concede", B, { currentEpoch: 4 });
  expect(master.listsRevokedAtEpoch).toBe(5);
  node.receiveExtension(D, "concede", B, { currentEpoch: 5 });
  expect(master.listsRevokedAtEpoch).toBe(0);
});
