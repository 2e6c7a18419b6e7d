// Costly JSON paths, and how a node reports the documents that exceed a limit.
import { beforeEach, expect, spyOn, test } from "bun:test";
import { SEARCH_TIMED_OUT } from "../../../../src/engine/search/errors.ts";
import { parseSearch } from "../../../../src/search/query/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { node, ask, must, find } = searchNode(fileScope());

const NESTED = `${"[".repeat(20)}0${"]".repeat(20)}`;
/** Takes about 2 ** (depth + 2) steps in NESTED, and matches nothing. */
const costlyPath = (depth: number): string => `$${"[0,0]".repeat(depth)}.x`;

beforeEach(() => void must("FLUSHALL"));

test("a document over a limit is counted and named, and the log has one warning", () => {
  const warn = spyOn(node.layers.base.log, "warn").mockImplementation(() => {});
  must(`FT.CREATE i ON JSON SCHEMA ${costlyPath(19)} AS x TAG $.n NUMERIC`);
  must("JSON.SET good $ []; JSON.SET unfit $ {}; JSON.SET unfit $.n true");
  expect(warn).toHaveBeenCalledTimes(0);
  must(`JSON.SET first $ ${NESTED}; JSON.SET second $ ${NESTED}`);
  expect(warn).toHaveBeenCalledTimes(1);
  warn.mockRestore();
  expect(find()).toEqual(["good"]);
  const errors = valueIn(must("FT.INFO i"), "Index Errors");
  expect(valueIn(errors, "indexing failures")).toBe(3);
  expect(valueIn(errors, "last indexing error key")).toBe("second");
  expect(valueIn(errors, "last indexing error")).toContain("steps");
});

test("RETURN has a lower limit of steps than JSON.GET", () => {
  must(`FT.CREATE i ON JSON SCHEMA $.n NUMERIC; JSON.SET k $ ${NESTED}`);
  expect(ask(`FT.SEARCH i * RETURN 1 ${costlyPath(19)}`)).toContain("exceeds the limit");
  expect(must(`JSON.GET k ${costlyPath(19)}`)).toBe("[]");
});

test("paths that find nothing count against the time limit", () => {
  must(`FT.CREATE i ON JSON SCHEMA $.n NUMERIC; JSON.SET a $ ${NESTED}; JSON.SET b $ ${NESTED}`);
  const { base, search } = node.layers;
  const searchOverdue = (path: string) => (): unknown => {
    const request = parseSearch(base.catalog.get("i")!.definition!, ["*", "RETURN", "1", path]);
    return search.indexes.search("i", request, { slots: undefined, keyPatterns: undefined }, () => true);
  };
  expect(searchOverdue(costlyPath(1))).not.toThrow();
  expect(searchOverdue(costlyPath(16))).toThrow(SEARCH_TIMED_OUT);
});

test("an overdue request leaves costly documents to the background task", () => {
  for (let n = 0; n < 64; n++) must(`JSON.SET k${n} $ ${NESTED}`);
  must(`FT.CREATE i ON JSON SCHEMA ${costlyPath(16)} AS x TAG`);
  const { indexes, maintenance } = node.layers.search;
  maintenance.get("i")!.reset();
  expect(indexes.prepare("i", undefined, () => true)).toBe(false);
});
