// Tests the ACL behavior that a comparison with Redis 7.0 cannot show: disconnects, stricter checks and secrets.
import { describe, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const OK = "+OK\r\n";
const NO_KEY = "-NOPERM No permissions to access a key\r\n";
const run = (peer: Peer, line: string) => peer.ask(...line.split(" "));
const must = (peer: Peer, line: string) => peer.must(...line.split(" "));

function withUser(rules: string, directives = {}) {
  const node = bareNode(scope, directives);
  const [admin, user] = [new Peer(node), new Peer(node)];
  expect(run(admin, `ACL SETUSER u on >pw ${rules}`)).toBe(OK);
  expect(run(user, "AUTH u pw")).toBe(OK);
  return { node, admin, user };
}

test.each([
  ["BLPOP k 0", "RPUSH k v", "resetkeys %R~k"],
  ["BLMOVE k target LEFT LEFT 0", "RPUSH k v", "resetkeys ~k"],
  ["BLMOVEM k target LEFT LEFT 0 EXACTLY 2 BULK", "RPUSH k v w", "resetkeys ~k"],
  ["BZMPOP 0 1 k MIN", "ZADD k 1 v", "resetkeys"],
  ["XREAD BLOCK 0 STREAMS k $", "XADD k * f v", "resetkeys %W~k"],
])("%s is checked again when its key is ready", (request, write, change) => {
  const { admin, user } = withUser("~* &* +@all");
  expect(run(user, request)).toBe("");
  must(admin, `ACL SETUSER u ${change}`);
  must(admin, write);
  expect(user.takeOutput()).toBe(NO_KEY);
  expect(run(admin, "EXISTS k")).toBe(":1\r\n");
});

test.each([
  ["lmovem", "write list slow"],
  ["blmovem", "write list slow blocking"],
  ["sunioncard", "read set slow"],
  ["sdiffcard", "read set slow"],
])("%s has the categories %s", (name, expected) => {
  const { admin } = withUser("+@all");
  const categories = ["read", "write", "set", "list", "fast", "slow", "blocking"];
  const hasCommand = (category: string): boolean => run(admin, `ACL CAT ${category}`).includes(`\n${name}\r`);
  expect(categories.filter(hasCommand).join(" ")).toBe(expected);
});

test("a blocked client that keeps its permission is served", () => {
  const { admin, user } = withUser("~k +blpop");
  run(user, "BLPOP k 0");
  must(admin, "RPUSH k v");
  expect(user.takeOutput()).toBe("*2\r\n$1\r\nk\r\n$1\r\nv\r\n");
});

test.each([
  "GEORADIUS app 0 0 1 m STORE app STORE secret",
  "GEORADIUSBYMEMBER app m 1 m STOREDIST app STOREDIST secret",
  "SORT app STORE get STORE secret",
  "XREADGROUP COUNT 1 GROUP g streams STREAMS secret >",
  "XREADGROUP MAXCOUNT 1 MAXSIZE 1 GROUP g streams STREAMS secret >",
  "LMOVEM app secret LEFT LEFT",
  "SUNIONCARD 2 app secret",
  "SDIFFCARD 2 app secret",
  "MIGRATE 127.0.0.1 1 secret 0 1",
  "MIGRATE 127.0.0.1 1  0 1 AUTH keys KEYS app secret",
  "CLUSTER FLUSHSLOT 0",
  "CLUSTER SYNCSLOTS x y",
])("%s cannot reach a key outside the user's patterns", (request) => {
  expect(run(withUser("~app ~get ~STREAMS +@all").user, request)).toBe(NO_KEY);
});

test.each([
  "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE x",
  "CLUSTER GETSLOTMIGRATIONS",
  "CLUSTER CANCELSLOTMIGRATIONS",
  "CLUSTER MIGRATION IMPORT 0 0",
  "CLUSTER MIGRATION STATUS ALL",
  "CLUSTER MIGRATION CANCEL ALL",
])("%s needs the command but no keys, as in Valkey and Redis 8", (request) => {
  const { admin, user } = withUser("+cluster");
  expect(run(user, request)).toBe(run(admin, request));
  must(admin, "ACL SETUSER u -cluster ~*");
  expect(run(user, request)).toStartWith("-NOPERM");
});

test("-@all also revokes a command that was allowed for one first argument", () => {
  const { admin, user } = withUser("+select|0");
  expect(run(user, "SELECT 0")).toBe(OK);
  expect(run(admin, "ACL SETUSER u -@all")).toBe(OK);
  expect(run(user, "SELECT 0")).toStartWith("-NOPERM");
});

test("a function runs with the permissions of its caller", () => {
  const { admin, user } = withUser("~app +fcall +get");
  const body = "redis.register_function('f', function(_, args) return redis.call(unpack(args)) end)";
  admin.must("FUNCTION", "LOAD", `#!lua name=lib\n${body}`);
  expect(run(user, "FCALL f 0 GET app")).toBe("$-1\r\n");
  expect(run(user, "FCALL f 0 GET secret")).toContain("No permissions to access a key");
  expect(run(user, "FCALL f 0 DEL app")).toContain("has no permissions to run the 'del' command");
});

test("rules use the original name of a renamed command", () => {
  const { user } = withUser("~* +@all -get", { "rename-command": "get fetch" });
  expect(run(user, "FETCH k")).toContain("no permissions to run the 'get' command");
});

test.each(["SUBSCRIBE news:1", "SSUBSCRIBE news:1", "PSUBSCRIBE news:*"])(
  "after %s, a client is disconnected only when it loses the channel",
  (request) => {
    const { admin, user } = withUser("&* +@all");
    run(user, request);
    must(admin, "ACL SETUSER u resetchannels (&news:*)");
    expect(user.isClosed).toBe(false);
    must(admin, "ACL SETUSER u clearselectors &news:2");
    expect(user.isClosed).toBe(true);
  },
);

test("deleting a user disconnects its clients, the caller after its reply", () => {
  const { node, admin, user } = withUser("~* +@all");
  const blocked = new Peer(node);
  blocked.mustChunk("AUTH u pw\r\nBLPOP k 0\r\n");
  expect(user.chunk("ACL DELUSER u\r\nSET k v\r\n")).toBe(":1\r\n");
  expect([user.isFinished, blocked.isClosed, admin.isClosed]).toEqual([true, true, false]);
  expect(run(admin, "EXISTS k")).toBe(":0\r\n");
});

test("with the default user off, a new client has the input limits of an unauthenticated client", () => {
  const { node, admin } = withUser("+@all");
  must(admin, "ACL SETUSER default off");
  const client = new Peer(node);
  expect(run(client, "PING")).toStartWith("-NOAUTH");
  expect(client.chunk("*11\r\n")).toContain("unauthenticated multibulk length");
});

test("a rejected CONFIG SET keeps the default user's passwords", () => {
  const { node, admin } = withUser("+@all");
  must(admin, "ACL SETUSER default >kept");
  expect(run(admin, "CONFIG SET requirepass new cluster-write-acks 1")).toStartWith("-ERR");
  expect(run(new Peer(node), "AUTH kept")).toBe(OK);
});

test.each([
  [{}, false],
  [{ requirepass: "secret" }, false],
  [{ requirepass: "secret", user: "default off" }, false],
  [{ requirepass: "secret", user: "default on >other" }, true],
])("with %j, the node warns that requirepass has no effect: %p", (directives, isWarned) => {
  const log = readFileSync(join(bareNode(scope, directives).directory, "node.log"), "latin1");
  expect(log.includes("requirepass has no effect")).toBe(isWarned);
});

test("passwords appear in no log, even if their request is invalid", () => {
  const { node, admin, user } = withUser("~* +@all", { "slowlog-log-slower-than": "0", loglevel: "debug" });
  const monitor = new Peer(node);
  must(monitor, "MONITOR");
  for (const request of [
    "AUTH u hunter2",
    "AUTH u hunter2 x",
    "HELLO 2 AUTH u hunter2",
    "HELLO 4 AUTH u hunter2",
    "HELLO 2 bogus AUTH u hunter2",
    "ACL SETUSER v >hunter2 bogus",
    "ACL DRYRUN u AUTH hunter2",
    "CONFIG SET masterauth hunter2 odd",
    "MIGRATE 127.0.0.1 1 k 0 1 bogus AUTH2 u hunter2",
  ]) {
    run(user, request);
    void user.chunk(`MULTI\r\n${request}\r\nEXEC\r\n`);
  }
  must(admin, "ACL DELUSER u");
  const shown = [run(admin, "SLOWLOG GET 100"), monitor.takeOutput()];
  for (const text of shown) expect(text).toContain("(redacted)");
  shown.push(run(admin, "ACL LOG"), readFileSync(join(node.directory, "node.log"), "latin1"));
  expect(shown.join()).not.toContain("hunter2");
});

test("ACL LOG keeps only the start of long names", () => {
  const { admin, user } = withUser("+@all");
  const long = "x".repeat(100_000);
  for (const request of [`CLIENT SETNAME ${long}`, `GET ${long}`, `AUTH ${long} pw`]) run(user, request);
  expect(
    run(admin, "ACL LOG")
      .match(/\$\d{3,}/g)
      ?.join(" "),
  ).toBe("$16384 $16384 $16384 $16384");
});

test("ACL LOG lists the newest denials, up to its count and acllog-max-len", () => {
  const { admin, user } = withUser("+get", { "acllog-max-len": "2" });
  for (const key of ["key1", "key2", "key3"]) expect(run(user, `GET ${key}`)).toBe(NO_KEY);
  expect(run(admin, "ACL LOG").match(/key\d/g)).toEqual(["key3", "key2"]);
  expect(run(admin, "ACL LOG 1").match(/key\d/g)).toEqual(["key3"]);
  expect(run(admin, "ACL LOG 0")).toBe("*0\r\n");
});

describe("the ACL file", () => {
  function withFile(content: string | Buffer, directives = {}) {
    const dir = tempDir(scope);
    const path = join(dir, "users.acl");
    writeFileSync(path, content);
    const node = bareNode(scope, { dir, aclfile: "users.acl", ...directives });
    return { node, path, admin: new Peer(node) };
  }

  const TEXT = "# users\n\n user u on\t>pw  ~* +get \n";
  test.each([
    ["CRLF", TEXT.replaceAll("\n", "\r\n")],
    ["a byte order mark", `\ufeff${TEXT}`],
  ])("is read with comments, tabs and %s", (_, content) => {
    expect(withFile(content).admin.chunk("AUTH u pw\r\nGET k\r\n")).toBe(`${OK}$-1\r\n`);
  });

  test.each([
    [TEXT.replaceAll("\n", "\r"), "CR without an LF"],
    [Buffer.from(`\ufeff${TEXT}`, "utf16le"), "UTF-16"],
  ])("is refused if it would be misread (%#)", (content, problem) => {
    expect(() => withFile(content)).toThrow(problem);
  });

  test("leaves requirepass in effect unless it defines the default user", () => {
    const { node, admin } = withFile(TEXT, { requirepass: "secret" });
    expect(admin.chunk("AUTH secret\r\nACL LOAD\r\n")).toBe(OK + OK);
    expect(run(new Peer(node), "PING")).toStartWith("-NOAUTH");
  });

  test("restores what ACL SAVE wrote, and the clients of remaining users stay", () => {
    const { node, admin } = withFile(TEXT);
    const user = new Peer(node);
    run(user, "AUTH u pw");
    expect(admin.ask("ACL", "SETUSER", "é'", "%RW~*", '~"q', "+select|0", `(~a) "&b'" +get)`)).toBe(OK);
    const before = run(admin, "ACL LIST");
    expect(admin.chunk("ACL SAVE\r\nACL SETUSER unsaved\r\nACL LOAD\r\n")).toBe(OK.repeat(3));
    expect(run(admin, "ACL LIST")).toBe(before);
    expect(user.isClosed).toBe(false);
  });

  test("changes nothing if it is invalid or missing", () => {
    const { admin, path } = withFile(TEXT);
    const before = run(admin, "ACL LIST");
    writeFileSync(path, "user a on\nuser b hunter2\nuser c +nosuch\nuser a\nother\n");
    expect(run(admin, "ACL LOAD")).toMatch(
      /^-ERR users.acl:2: Syntax error. users.acl:3: .*'\+nosuch'.*Duplicate user 'a'.*users.acl:5 should start/,
    );
    rmSync(path);
    expect(run(admin, "ACL LOAD")).toContain("No such file");
    expect(run(admin, "ACL LIST")).toBe(before);
  });

  test("prevents the start if it is invalid", () => {
    expect(() => withFile("user b hunter2\n")).toThrow("users.acl:1: Syntax error");
    expect(() => withFile("user b on # note\n")).toThrow("a comment must be on its own line");
  });
});
