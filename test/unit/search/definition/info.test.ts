// The reply of FT.INFO, and the figures of several shards.
import { expect, test } from "bun:test";
import { byteText } from "../../../../src/base/byte-text.ts";
import { ReplyArena } from "../../../../src/engine/arena.ts";
import { Memory } from "../../../../src/engine/memory.ts";
import { Reply } from "../../../../src/resp/reply.ts";
import { writeInfo } from "../../../../src/search/definition/info.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { type IndexStats, NO_STATS, addStats } from "../../../../src/search/definition/stats.ts";

const arena = new ReplyArena(new Memory({ seed: [1, 2, 3, 4] }));

/** Returns the reply with spaces between its lines. */
function info(protocol: 2 | 3, options: string, stats = NO_STATS): string {
  const reply = new Reply(arena);
  reply.protocol = protocol;
  arena.reset();
  writeInfo(reply, parseDefinition(options.split(" ")), stats);
  return byteText(arena.written()).replaceAll("\r\n", " ");
}

const lastError = { key: "secret", message: "Invalid numeric value: 'a\nb'" };
const FAILED: IndexStats = {
  ...NO_STATS,
  documents: 2,
  failures: 1,
  lastError,
  doneWork: 1,
  pendingWork: 3,
  dialectUses: [0, 4],
  fields: [{ failures: 1, lastError, vectorBytes: 0 }],
};

test("RESP2 has 68 elements, and a field's flags follow its options", () => {
  expect(info(2, "i SCHEMA t TEXT WEIGHT 0.1 NOSTEM SORTABLE")).toStartWith(
    "*68 +index_name +i +index_options *0 +index_definition *8 +key_type +HASH +prefixes *1 + +default_score $1 1 " +
      "+indexes_all +false +attributes *1 *10 +identifier +t +attribute +t +type +TEXT +WEIGHT $3 0.1 +SORTABLE " +
      "+NOSTEM +num_docs :0 ",
  );
});

test("a temporary index has no gc_stats", () => {
  expect(info(2, "i TEMPORARY 5 SCHEMA t TEXT")).toMatch(/^\*66 .* \+cleaning :0 \+cursor_stats /);
});

test("RESP3 has maps, doubles and a list of flags", () => {
  const reply = info(3, "i STOPWORDS 1 so SCHEMA n NUMERIC NOINDEX", FAILED);
  expect(reply).toStartWith("%35 ");
  expect(reply).toContain("%4 +identifier +n +attribute +n +type +NUMERIC +flags *1 +NOINDEX +num_docs :2 ");
  expect(reply).toContain("+indexing :1 +percent_indexed ,0.25 ");
  expect(reply).toContain("+stopwords_list *1 $2 so +dialect_stats %4 +dialect_1 :0 +dialect_2 :1 ");
});

test("text that a simple string cannot contain is a bulk string", () => {
  const reply = info(2, "\xff\r SCHEMA n NUMERIC", FAILED);
  expect(reply).toContain("+index_name $2 \xff\r ");
  expect(reply).toContain(`$${lastError.message.length} ${lastError.message} `);
});

test("the figures of shards add up", () => {
  expect(addStats(NO_STATS, FAILED)).toEqual(FAILED);
  expect(addStats(FAILED, FAILED)).toMatchObject({
    documents: 4,
    dialectUses: [0, 8],
    fields: [{ failures: 2 }],
  });
});
