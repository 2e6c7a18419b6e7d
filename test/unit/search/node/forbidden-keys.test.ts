// Tests that no reply to a user depends on the keys that the user may not read.
import { beforeEach, expect, test } from "bun:test";
import { SEARCH_MAX_EXPANSIONS } from "../../../../assembly/abi.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient, type LineClient } from "../../../support/line-client.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();
/** `mixed` also has forbidden keys. */
const [mixed, clean] = [searchNode(scope), searchNode(scope)];

const WORDS = ["hunter", "hunted", "hunting", "human", "banter", "fig", "figs", "plum"];
const SCHEMA = "t TEXT g TAG n NUMERIC v VECTOR HNSW 6 TYPE UINT8 DIM 8 DISTANCE_METRIC L2";
const QUERIES = [
  "*, hunter, hunt, hun*, *ter, *unt*, %hunter%, fig plum, fig | plum, -fig, fig ~plum",
  '\\"fig plum\\", @g:{fig}, @g:{hun*}, @g:{*ter}, @n:[2 7] fig, fig=>[KNN 3 @v $q]',
].flatMap((line) => line.split(", "));

function logIn({ node, must }: typeof mixed, rules = "~a:*"): LineClient {
  must(`ACL SETUSER u reset on nopass +@all ${rules}`);
  const client = lineClient(node);
  client.must("AUTH u any");
  return client;
}

const vectorOf = (random: Random): string =>
  Array.from({ length: 8 }, () => String.fromCharCode(97 + random.below(26))).join("");

function randomWrite(random: Random, prefix: string): string {
  const key = prefix + random.below(30);
  if (random.chance(0.2)) return `DEL ${key}`;
  const text = Array.from({ length: 1 + random.below(6) }, () => random.pick(WORDS)).join(" ");
  const number = random.chance(0.1) ? "invalid" : random.below(10);
  return `HSET ${key} t "${text}" g ${random.pick(WORDS)} n ${number} v ${vectorOf(random)}`;
}

beforeEach(() => {
  for (const { must } of [mixed, clean]) must(`FLUSHALL; FT.CREATE i SCHEMA ${SCHEMA}; FT.INFO i`);
});

test("results, order, scores and FT.INFO are the same without the forbidden keys", () =>
  seeded((random) => {
    const [user, twin] = [logIn(mixed), logIn(clean)];
    const info = (client: LineClient): string =>
      JSON.stringify(client.must("FT.INFO i")).replace(/"number_of_uses",\d+/, "");
    for (let round = 0; round < 8; round++) {
      for (let i = 0; i < 20; i++) {
        const write = randomWrite(random, "a:");
        clean.must(write);
        mixed.must(`${write}; ${randomWrite(random, "b:")}`);
      }
      for (const query of QUERIES) {
        const options = random.pick(["WITHSCORES", "WITHSCORES SORTBY n", "NOCONTENT", "LIMIT 0 0"]);
        const request = `FT.SEARCH i "${query}" ${options} PARAMS 2 q ${vectorOf(random)} DIALECT 2`;
        const reply = user.must(request);
        expect([request, reply]).toEqual([request, twin.must(request)]);
        expect([request, reply]).toEqual([request, clean.must(request)]);
      }
      expect(info(user)).toBe(info(twin));
    }
  }));

test("scores stay right after more writes than the index logs", () => {
  const user = logIn(mixed);
  const request = "FT.SEARCH i fig WITHSCORES NOCONTENT";
  for (const { must } of [mixed, clean]) must("HSET a:1 t fig");
  user.must(request);
  mixed.repeat(300, "redis.call('HSET', string.rep('b', 4000) .. n, 't', 'fig')");
  for (const { must } of [mixed, clean]) must("HSET a:2 t plum-plum");
  expect(user.must(request)).toEqual(clean.must(request));
});

test("only permitted words count towards the limit of expansions and towards TIMEOUT", () => {
  const words = "local w = {} for i = 1, 1000 do w[i] = 'hun' .. i end";
  mixed.repeat(1, `${words} redis.call('HSET', 'b:1', 't', table.concat(w, ' '), 'g', table.concat(w, ','))`);
  mixed.must("HSET a:1 t hunter g hunter");
  const user = logIn(mixed);
  for (const pattern of ["hun*", "*un*", "@g:{hun*}"]) {
    const request = `FT.SEARCH i "${`${pattern} `.repeat(SEARCH_MAX_EXPANSIONS / 1000 + 1)}" NOCONTENT`;
    expect(mixed.ask(request)).toContain(`more than ${SEARCH_MAX_EXPANSIONS} terms`);
    expect(user.ask(`${request} TIMEOUT 1`)).toEqual([1, "a:1"]);
    expect(logIn(mixed, "~a:* ~b:*").ask(request)).toContain(`more than ${SEARCH_MAX_EXPANSIONS} terms`);
    logIn(mixed);
  }
});

test("the nearest neighbours do not depend on forbidden vectors", () =>
  seeded((random) => {
    const schema = "v VECTOR HNSW 10 TYPE UINT8 DIM 8 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 4";
    for (const { must } of [mixed, clean]) must(`FLUSHALL; FT.CREATE i SCHEMA ${schema}`);
    for (let n = 0; n < 600; n++) {
      const write = `HSET a:${n} v ${vectorOf(random)}`;
      clean.must(write);
      mixed.must(`${write}; HSET b:${n} v ${vectorOf(random)}`);
    }
    const user = logIn(mixed);
    for (let i = 0; i < 20; i++) {
      const request = `FT.SEARCH i "*=>[KNN 5 @v $q]" PARAMS 2 q ${vectorOf(random)} DIALECT 2`;
      expect(user.must(request)).toEqual(clean.must(request));
    }
  }));

test("any number of forbidden failures leaves the user's last one in FT.INFO", () => {
  const user = logIn(mixed);
  mixed.must("HSET a:1 n invalid");
  mixed.repeat(300, "redis.call('HSET', string.rep('b', 4000), 'n', 'invalid')");
  expect(valueIn(valueIn(user.must("FT.INFO i"), "Index Errors"), "last indexing error key")).toBe("a:1");
});
