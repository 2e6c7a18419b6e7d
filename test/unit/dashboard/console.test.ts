// The parts of the console that need no server: effects, reply formatting, completion and history.
import { expect, test } from "bun:test";
import { fromUnicode } from "../../../src/base/byte-text.ts";
import { commandTable } from "../../../src/commands/families.ts";
import { displayNameOf } from "../../../src/commands/table.ts";
import { commandHelp, parseCommandLine } from "../../../src/dashboard/console/command-line.ts";
import { type Effect, effectOf } from "../../../src/dashboard/console/effects.ts";
import { formatReply } from "../../../src/dashboard/console/reply-text.ts";
import { completionsOf, helpFor } from "../../../src/dashboard/page/model/completion.ts";
import { withLine, withoutCredentials } from "../../../src/dashboard/page/model/console-history.ts";

const EXAMPLES: Readonly<Record<Effect, string>> = {
  read: `get k, KEYS *, INFO, PING, SORT_RO k, XREAD STREAMS s 0, CONFIG GET maxmemory hz, CLIENT LIST,
    CLUSTER NODES, ACL HELP, CONFIG, SENTINEL MASTERS, MEMORY USAGE k, SRANDMEMBER k -1000, ZRANDMEMBER k 5000,
    JSON.GET k, JSON.MGET a b $, JSON.DEBUG MEMORY k, JSON.DEBUG HELP, BF.EXISTS k a, BF.DEBUG, TS.GET k,
    FT.AGGREGATE i * WITHCURSOR, FT.CURSOR READ i 1, FT.CURSOR DEL i 1, FT.HYBRID i SEARCH a VSIM @v $v`,
  secret: String.raw`CONFIG GET *, CONFIG GET hz RequirePass, CONFIG GET primaryauth, CONFIG GET module.token,
    CONFIG GET "requirepass\x00", ACL LIST, ACL GETUSER default, ACL LOG, SLOWLOG GET, FUNCTION LIST`,
  write: `SET k v, LPOP k, BLPOP k 0, PFCOUNT k, PUBLISH c m, SPUBLISH c m, TOUCH k, SORT k, EVAL_RO s 0,
    FCALL_RO f 0, SCRIPT LOAD s, MEMORY PURGE, GETEX k, BITFIELD k, XREADGROUP GROUP g c STREAMS s >,
    JSON.SET k $ 1, JSON.ARRPOP k, BF.ADD k a`,
  destructive: `FLUSHALL, "flush\\x64b", SHUTDOWN, DEBUG SLEEP 1, CONFIG SET hz 1, CLUSTER RESET, CLUSTER FORGET n,
    CLUSTER FLUSHSLOT 1, REPLICAOF NO ONE, FUNCTION FLUSH, SCRIPT FLUSH, ACL SETUSER u, ACL LOG reset, DEL k,
    UNLINK k, GETDEL k, RENAME a b, HDEL k f, LTRIM k 1 0, XTRIM k MAXLEN 0, SORT k store d, EVAL s 0, SWAPDB 0 1,
    CLIENT KILL ID 1, SENTINEL FAILOVER m, SENTINEL CONFIG GET *, GRAPH.LIST, TS.DEL k - +, FT.DROPINDEX i,
    FT.CREATE i TEMPORARY 1 SCHEMA a TAG, CLIENT NEW, config|get hz,
    SRANDMEMBER k -1001, HRANDFIELD k -9999999999 WITHVALUES, ZRANDMEMBER k -9999999999,
    JSON.DEL k, JSON.FORGET k, JSON.CLEAR k, JSON.ARRTRIM k $ 1 0`,
  connection: `MULTI, EXEC, WATCH k, SUBSCRIBE c, SSUBSCRIBE c, MONITOR, AUTH p, HELLO 3, PSYNC ? -1, SYNC,
    SELECT 1, RESET, QUIT, CLIENT REPLY OFF, CLIENT TRACKING ON, SCRIPT DEBUG YES, READONLY`,
};

test.each(Object.entries(EXAMPLES))("commands with the effect %s", (effect, lines) => {
  expect(lines.split(/,\s+/).filter((line) => effectOf(parseCommandLine(line)) !== effect)).toEqual([]);
});

test("no command that may write is a read", () => {
  const writes = commandTable.rows.filter(
    ({ command: { flags } }) => flags.includes("write") || flags.includes("may_replicate"),
  );
  expect(writes.map(displayNameOf).filter((name) => effectOf(parseCommandLine(name)) === "read")).toEqual([]);
});

const bulk = (bytes: string): string => `$${bytes.length}\r\n${bytes}\r\n`;

test.each([
  ["+OK\r\n", "OK"],
  ["-ERR no\r\n", "(error) ERR no"],
  [":9223372036854775807\r\n", "(integer) 9223372036854775807"],
  ["*3\r\n$-1\r\n*0\r\n*2\r\n:1\r\n$0\r\n\r\n", '1) (nil)\n2) (empty array)\n3) 1) (integer) 1\n   2) ""'],
  [bulk(`"\\\r\n\0\xff${fromUnicode("é\u202e")}`), String.raw`"\"\\\r\n\x00\xff${"é"}\xe2\x80\xae"`],
  [bulk("{broken"), '"{broken"'],
  [
    bulk(String.raw`{"2":18446744073709551615,"1":[1.0,[ ],"\u0041, {\" "],"1":-0}`),
    `{\n  "2": 18446744073709551615,\n  "1": [\n    1.0,\n    [],\n    "\\u0041, {\\" "\n  ],\n  "1": -0\n}`,
  ],
])("the reply %j", (reply, text) => {
  expect(formatReply(reply)).toEqual({ text, isCut: false });
});

test("every start of a reply is marked as cut, and deep nesting does not multiply the size", () => {
  const reply = `*2\r\n${bulk("value")}:1\r\n`;
  for (let end = 0; end < reply.length; end++) expect(formatReply(reply.slice(0, end)).isCut).toBe(true);
  for (const nested of [`${"*1\r\n".repeat(20_000)}:1\r\n`, bulk("[".repeat(2000) + "]".repeat(2000))])
    expect(formatReply(nested).text.length).toBeLessThan(5000);
});

test("completion offers commands, then subcommands", () => {
  const commands = commandHelp(false);
  const names = (line: string): string[] => completionsOf(commands, line).map(({ name }) => name);
  expect([" conf", "config  res", "get ", "", "sentin"].map(names)).toEqual([
    ["CONFIG"],
    ["CONFIG RESETSTAT"],
    [],
    [],
    [],
  ]);
  expect(helpFor(commands, "object encoding k")).toMatchObject({ name: "OBJECT ENCODING", syntax: "key" });
});

test.each([
  "auth hunter2",
  ' "AUTH"\t"hunter2',
  "HELLO 3 AUTH user hunter2",
  "ACL  SETUSER app on >hunter2",
  "CONFIG SET hz 10 'requirepass' hunter2",
  "MIGRATE host 1 key 0 1 AUTH hunter2",
  "SENTINEL SET mymaster auth-pass hunter2",
])("the password in %j is neither shown nor recalled", (line) => {
  expect(withoutCredentials(line)).not.toContain("hunter2");
  expect(withLine(["PING"], line)).toEqual(["PING"]);
});
