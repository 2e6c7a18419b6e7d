// What `slotmesh host` reads from the files of a node before it starts the node.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { hasSavedPeers } from "../../../src/cli/host/node-files.ts";
import { configure } from "../../../src/config/start.ts";
import { NodesFile } from "../../../src/server/cluster/nodes-file.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const MYSELF = `${"a".repeat(40)} 127.0.0.1:7000@17000 myself,master - 0 0 1 connected\n`;
const PEER = `${"b".repeat(40)} 127.0.0.1:7001@17001 master - 0 0 2 connected\n`;
const VARS = "vars currentEpoch 2 lastVoteEpoch 0\n";

test("a crashed node has the peers that have reached only the journal of nodes.conf", () => {
  const dir = tempDir(scope);
  const hasPeers = () => hasSavedPeers(configure(["--dir", dir]));
  const file = new NodesFile(join(dir, "nodes.conf"), false);
  scope.defer(() => file.close());
  expect(hasPeers()).toBe(false);
  file.replace(MYSELF + VARS);
  expect(hasPeers()).toBe(false);
  file.writeJournal(MYSELF + PEER + VARS);
  expect(hasPeers()).toBe(true);
  file.replace(MYSELF + VARS);
  expect(hasPeers()).toBe(false);
});
