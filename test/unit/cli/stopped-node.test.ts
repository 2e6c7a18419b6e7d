// What `slotmesh host` reads from the files of a node before it starts the node.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { readStoppedNode } from "../../../src/cli/host/node-files.ts";
import { configure } from "../../../src/config/start.ts";
import { NodesFile } from "../../../src/server/cluster/nodes-file.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const nodesConf = (slots: string): string =>
  `${"a".repeat(40)} 127.0.0.1:7000@17000 myself,master - 0 0 1 connected${slots}\nvars currentEpoch 1 lastVoteEpoch 0\n`;

test("a crashed master has the slots that have reached only the journal of nodes.conf", () => {
  const dir = tempDir(scope);
  const savedSlots = () => readStoppedNode(configure(["--dir", dir]))?.view.myself.slots;
  const file = new NodesFile(join(dir, "nodes.conf"), false);
  scope.defer(() => file.close());
  expect(savedSlots()).toBeUndefined();
  file.replace(nodesConf(""));
  expect(savedSlots()).toEqual([]);
  file.writeJournal(nodesConf(" 0-16383"));
  expect(savedSlots()).toEqual([{ start: 0, end: 16_383 }]);
  file.replace(nodesConf(" 0-99"));
  expect(savedSlots()).toEqual([{ start: 0, end: 99 }]);
});
