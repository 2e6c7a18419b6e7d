// Tests that index definitions survive in RDB files and in the AOF, and how they enter the mutation log.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import type { Node } from "../../../../src/server/node.ts";
import { SlotLog } from "../../../../src/server/migration/atomic/slot-log.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { loadDump } from "../../../support/node.ts";
import { searchNode } from "../../../support/search/bare-node.ts";
import { indexesRecord, rdbWith } from "../../../support/search/redisearch-data.ts";

const scope = fileScope();
const entriesOf = (node: Node): unknown => node.layers.base.catalog.entries();

function loadCopyOf({ persistence }: Node): Node {
  const { node } = searchNode(scope);
  writeFileSync(node.persistence.path, readFileSync(persistence.path));
  loadDump(node);
  return node;
}

test("an RDB has the versions, the tombstones and the largest definition, and otherwise no trace of search", () => {
  const { node, must, find } = searchNode(scope);
  must("HSET k n 1; SAVE");
  expect(readFileSync(node.persistence.path, "latin1")).not.toContain("index");
  must(`FT.CREATE i SCHEMA n NUMERIC; FT.CREATE large PREFIX 1 ${"\x01".repeat(250_000)} SCHEMA t TAG`);
  const tombstone = { name: "dropped", version: { counter: 7, origin: "a" }, definition: undefined };
  node.layers.base.catalog.put(tombstone, "replayed");
  const entries = entriesOf(node);
  must("DEBUG RELOAD");
  expect(entriesOf(node)).toEqual(entries);
  expect(find()).toEqual(["k"]);
  expect(entriesOf(loadCopyOf(node))).toEqual(entries);
});

test("BGSAVE writes the definitions of its start, and a later change counts for the next save", async () => {
  const { node, must } = searchNode(scope);
  must("FT.CREATE old SCHEMA n NUMERIC");
  const entries = entriesOf(node);
  must("BGSAVE; FT.DROPINDEX old; FT.CREATE new SCHEMA n NUMERIC");
  await eventually(() => !node.persistence.isSaving);
  expect(entriesOf(loadCopyOf(node))).toEqual(entries);
  expect(must("INFO persistence")).toContain("rdb_changes_since_last_save:2\r");
});

test("a file with an unsupported definition changes nothing", () => {
  const { node, ask, must } = searchNode(scope);
  must("FT.CREATE i SCHEMA n NUMERIC");
  writeFileSync(
    node.persistence.path,
    rdbWith(indexesRecord(24, { name: "g", fields: [{ name: "g", type: "GEOSHAPE" }] })),
  );
  expect(ask("DEBUG RELOAD NOSAVE")).toStartWith("-ERR");
  expect(must("FT._LIST")).toEqual(["i"]);
  expect(() => loadCopyOf(node)).toThrow(/search index g: .*GEOSHAPE.*restore --skip-unsupported/);
});

test("a client can neither send a control record nor a command of RediSearch's stream", () => {
  const { ask, must } = searchNode(scope);
  must('ECHO "slotmesh:index 1 a i SCHEMA n NUMERIC"');
  expect(ask("_FT._CREATEIFNX i SCHEMA n NUMERIC")).toStartWith("-ERR");
  expect(must("FT._LIST")).toEqual([]);
});

test("a slot migration neither carries a definition nor fails for it", () => {
  const { node, must } = searchNode(scope);
  const events: string[] = [];
  const listener = {
    admitsDatabase: () => true,
    onWritten: () => void events.push("written"),
    onFlushed: () => void events.push("flushed"),
  };
  node.layers.base.mutations.add(new SlotLog(new Uint8Array(SLOT_COUNT).fill(1), listener));
  must("FT.CREATE i SCHEMA n NUMERIC; MULTI; FT.DROPINDEX i; SET k v; FT.CREATE j SCHEMA n NUMERIC; EXEC");
  expect(events).toEqual(["written"]);
});
