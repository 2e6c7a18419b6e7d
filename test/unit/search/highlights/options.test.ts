// Tests HIGHLIGHT and SUMMARIZE with examples: their options, their errors and their limits.
import { beforeEach, describe, expect, test } from "bun:test";
import { fromUnicode } from "../../../../src/base/byte-text.ts";
import { parseSearch } from "../../../../src/search/query/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import type { Plain } from "../../../support/resp.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { node, ask, must } = searchNode(fileScope());

const SCHEMA =
  "t TEXT name TEXT PHONETIC dm:en plain TEXT NOSTEM body AS text TEXT note TEXT NOINDEX SORTABLE tag TAG";
const contentOf = (request: string): Plain => (must(`FT.SEARCH i ${request}`) as Plain[])[2]!;

function rewritten(text: string, query: string, options: string): Plain {
  must(`HSET d t "${text}"`);
  return valueIn(contentOf(`"${query}" ${options} DIALECT 2`), "t");
}

beforeEach(() => void must(`FLUSHALL; FT.CREATE i SCHEMA ${SCHEMA}`));

describe("HIGHLIGHT", () => {
  test.each([
    ["Running, he runs a run.", "runs", "[Running], he [runs] a [run]."],
    ["the fig and the figure", "the fig", "the [fig] and the figure"],
    ["then thesis", "the*", "then [thesis]"],
    ["fig date", "fig -(date plum)", "[fig] date"],
    ["fig date", "fig ~date", "[fig] [date]"],
    ["fig date figs fig", String.raw`\"fig date\"`, "[fig] [date] figs [fig]"],
    [String.raw`a\\-b a-b`, String.raw`a\\-b`, String.raw`[a\-b] a-b`],
    [String.raw`x \r\nfig\n y`, "fig", "x \r\n[fig]\n y"],
    ["fig [fig]", "*", "fig [fig]"],
  ])("%j with the query %s", (text, query, expected) =>
    expect(rewritten(text, query, "HIGHLIGHT TAGS [ ]")).toBe(expected),
  );

  test("VERBATIM, INFIELDS and parameters apply", () => {
    expect(rewritten("run runs", "runs", "VERBATIM HIGHLIGHT")).toBe("run <b>runs</b>");
    expect(rewritten("run fig", "$w", "HIGHLIGHT PARAMS 2 w fig")).toBe("run <b>fig</b>");
    must("HSET d name fig");
    expect(rewritten("fig", "fig", "INFIELDS 1 name HIGHLIGHT")).toBe("fig");
  });

  test("synonyms and the words of a query with a slop get tags", () => {
    must("FT.SYNUPDATE i fruit fig date");
    expect(rewritten("date or plum", "fig plum", "SLOP 1 INORDER HIGHLIGHT TAGS [ ]")).toBe(
      "[date] or [plum]",
    );
  });

  test("a document's own language selects its stemmer", () => {
    must("FT.DROPINDEX i; FT.CREATE i LANGUAGE_FIELD language SCHEMA t TEXT");
    const search = (): Plain => rewritten("Katzen walking", "~katz ~walk", "HIGHLIGHT TAGS [ ]");
    expect(search()).toBe("Katzen [walking]");
    must("HSET d language german");
    expect(search()).toBe("[Katzen] walking");
  });

  test("each field matches by its own options, and only TEXT fields change", () => {
    const fields = ["t", "name", "plain", "body", "note", "tag", "other"];
    must(`HSET d ${fields.map((field) => `${field} "Jon walks"`).join(" ")}`);
    expect(contentOf('"john walking" HIGHLIGHT TAGS [ ]')).toEqual(
      fields.flatMap((field, i) => [
        field,
        ["Jon [walks]", "[Jon] [walks]", undefined, "Jon [walks]"][i] ?? "Jon walks",
      ]),
    );
  });

  test("FIELDS has the names of the schema, whatever RETURN calls them", () => {
    must("HSET d t fig body fig");
    const marked = "<b>fig</b>";
    expect(contentOf("fig HIGHLIGHT FIELDS 1 text")).toEqual(["t", "fig", "body", marked]);
    expect(contentOf("fig RETURN 7 text AS t t AS text body HIGHLIGHT FIELDS 1 text")).toEqual([
      "t",
      marked,
      "text",
      "fig",
      "body",
      marked,
    ]);
    expect(contentOf("fig RETURN 1 t HIGHLIGHT FIELDS 1 text")).toEqual(["t", "fig"]);
    expect(contentOf("fig HIGHLIGHT FIELDS 1 t TAGS [ ] HIGHLIGHT")).toEqual(["t", "[fig]", "body", marked]);
    expect(must("FT.SEARCH i fig NOCONTENT HIGHLIGHT SUMMARIZE")).toEqual([1, "d"]);
  });

  test("RESP3 has the same text", () => {
    const reply = lineClient(node).must("HELLO 3; HSET d t fig; FT.SEARCH i fig HIGHLIGHT SUMMARIZE");
    expect(JSON.stringify(reply)).toContain('["extra_attributes",[["t","<b>fig</b>... "]]]');
  });

  test("bytes that are not UTF-8 survive, and 0xa0 is no white space", () => {
    const peer = new Peer(node);
    const text = `\xff\xfe fig ${fromUnicode("voilà")} \xc3\x00\x80.`;
    peer.must("HSET", "d", "t", Buffer.from(text, "latin1"));
    const search = (option: string): string => peer.must("FT.SEARCH", "i", "fig", option);
    expect(search("HIGHLIGHT")).toContain(text.replace("fig", "<b>fig</b>"));
    expect(search("SUMMARIZE")).toContain(`${text.slice(0, -1)}... `);
  });

  test("on JSON, only returned strings change", () => {
    must("FT.DROPINDEX i; FT.CREATE i ON JSON SCHEMA $.t AS t TEXT $.a AS a TEXT $.a[*] AS each TEXT");
    must(`JSON.SET d $ '{"t":"a fig","a":["fig","figs"]}'`);
    expect(contentOf("fig RETURN 6 t a each $.t AS path HIGHLIGHT TAGS [ ]")).toEqual([
      "t",
      "a [fig]",
      "a",
      '["fig","figs"]',
      "each",
      "[fig]",
      "path",
      "a [fig]",
    ]);
    must("JSON.SET d $.t null");
    expect(contentOf("fig RETURN 1 t SUMMARIZE")).toEqual(["t", null]);
    for (const options of ["HIGHLIGHT", "RETURN 0 SUMMARIZE"])
      expect(ask(`FT.SEARCH i fig ${options}`)).toContain("on JSON indexes requires RETURN");
  });
});

describe("SUMMARIZE", () => {
  test.each([
    ["1 2 3 fig 4 5 6", "LEN 5", "2 3 fig 4 5... "],
    ["1 2 3 fig 4 5 6", "LEN 0 SEPARATOR |", "fig|"],
    ["1 fig 2 3 date 4 5", "LEN 3", "1 fig 2... 3 date 4... "],
    ["1 fig 2 3 4 5 date 6", "LEN 5 SEPARATOR |", "1 fig 2 3|4 5 date |"],
    ["fig fig fig 1 2 3 fig date 4 5 6 fig", "FRAGS 1 LEN 3", "fig date... "],
    ["fig 1 2 fig fig 3 4 fig date", "LEN 2 FRAGS 2", "fig fig... fig date... "],
    [String.raw`1.\r\n\r\nfig \t 2.`, "", "1. fig 2... "],
    ["1 2 3 4 5", "FRAGS 2 LEN 2", "1 2 3 4... "],
    ["1 2 3 4.", "FRAGS 2 LEN 2", "1 2 3 4."],
    ["", "", ""],
  ])("%j with %s", (text, options, expected) =>
    expect(rewritten(text, "~fig ~date", `SUMMARIZE ${options}`)).toBe(expected),
  );

  test("the fragments are those that redis-py expects", () => {
    const start = "ACT I SCENE I. London. The palace. Enter";
    const end = "LORD JOHN OF LANCASTER, the EARL of WESTMORELAND, SIR";
    must(`HSET d t "Henry IV" body " ${start} KING HENRY, ${end} WALTER BLUNT, and others"`);
    const summary = `${start} <b>KING</b> <b>HENRY</b>, ${end}... `;
    const search = (options: string): Plain => contentOf(`'"king henry"' ${options} HIGHLIGHT`);
    expect(search("SUMMARIZE FIELDS 1 text")).toEqual(["t", "<b>Henry</b> IV", "body", summary]);
    expect(search("SUMMARIZE")).toEqual(["t", "<b>Henry</b> ... ", "body", summary]);
  });
});

test.each([
  ["HIGHLIGHT TAGS a", "Bad arguments for HIGHLIGHT: Expected an argument"],
  ["HIGHLIGHT FIELDS 2 t", "Bad arguments for HIGHLIGHT: Expected an argument"],
  ["HIGHLIGHT FIELDS 1 body", "Property `body` is not in schema"],
  ["SUMMARIZE FRAGS 0", "Bad arguments for SUMMARIZE: Value is outside"],
  ["SUMMARIZE LEN x", "Bad arguments for SUMMARIZE: Could not convert"],
  ["SUMMARIZE LEN 1 FIELDS 1 t", "Unknown argument `FIELDS`"],
])("%s is an error", (options, error) => expect(ask(`FT.SEARCH i * ${options}`)).toStartWith(`-${error}`));

test.each(["HIGHLIGHT", "SUMMARIZE"])("an index with NOHL refuses %s, and so does FT.AGGREGATE", (option) => {
  expect(ask(`FT.CREATE j NOHL SCHEMA t TEXT; FT.SEARCH j * ${option}`)).toContain("without NOHL");
  expect(ask(`FT.AGGREGATE i * ${option}`)).toContain("is not supported");
});

describe("limits", () => {
  const peer = new Peer(node);
  const search = (...words: string[]): string => peer.ask("FT.SEARCH", "i", ...words).slice(0, 40);
  const long = "x".repeat(2 ** 20);

  test.each([
    ["tags", ["HIGHLIGHT", "TAGS", long, ""]],
    ["separators", ["SUMMARIZE", "LEN", "1", "FRAGS", "1000000", "SEPARATOR", long]],
  ])("long %s for many matches are refused", (_, options) => {
    peer.must("HSET", "d", "t", "fig ".repeat(100_000));
    expect(search("fig", ...options)).toStartWith("-ERR the results exceed");
  });

  test("the tags of all documents count together, and once", () => {
    for (let n = 0; n < 3; n++) peer.must("HSET", `d${n}`, "t", "fig ".repeat(100));
    const options = ["HIGHLIGHT", "TAGS", long, ""];
    expect(search("fig", ...options)).toStartWith("-ERR the results exceed");
    const { indexes, maintenance } = node.layers.search;
    const request = parseSearch(maintenance.get("i")!.definition, ["fig", "LIMIT", "0", "2", ...options]);
    expect(indexes.search("i", request, { slots: undefined, keyPatterns: undefined }).rows).toHaveLength(2);
  });

  const words = Array.from({ length: 40_000 }, (_, n) => `w${n}`);
  test.each([
    ["many patterns", words.join(" "), words.slice(0, 4000).map((word) => `z${word}*`)],
    ["a long infix", "a".repeat(4_000_000), [`*${"a".repeat(50_000)}b${"a".repeat(50_000)}*`]],
  ])("the timeout ends a highlight with %s", (_, text, patterns) => {
    peer.must("HSET", "d", "t", text, "name", "fig");
    const query = ["fig", ...patterns].join("|");
    expect(search(query, "HIGHLIGHT", "TIMEOUT", "50")).toStartWith("-Timeout limit was reached");
  });
});
