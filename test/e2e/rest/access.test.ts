// Tests the tokens of the HTTP API: ACL users, read-only tokens, ACL RESTTOKEN, origins and TLS.
import { beforeAll, expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import { refusalOf } from "../../../src/http/rest/commands.ts";
import { TlsContext } from "../../../src/io/tls/context.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { loopback, type RestClient, startRest } from "../../support/rest-client.ts";
import { startRedis, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const password = "operator-password";
const ORIGIN = "https://app.example";

let port: number;
let rest: RestClient;
beforeAll(async () => {
  ({ port } = await startSlotmesh(scope, {}, { password }));
  rest = await startRest(
    scope,
    { ...loopback(port), password },
    { origins: [ORIGIN], limits: { maxIssuedTokens: 1 } },
  );
});

async function addUser(username: string, rules: string): Promise<RestClient> {
  await rest.must("ACL", "SETUSER", username, "on", ">secret", ...rules.split(" "));
  return rest.as({ username, password: "secret" });
}

const failureOf = (work: Promise<unknown>): Promise<string> => work.then(() => "no failure", String);

test("a request without the exact token is refused before its body is read", async () => {
  for (const token of ["", rest.token.slice(0, -1), rest.token + rest.token]) {
    await rest.must("PING"); // the connection remembers the valid token
    expect(await rest.withToken(token).errorOf("PING")).toStartWith("401 WRONGPASS");
  }
  await rest.raw("POST / HTTP/1.1\r\nContent-Length: 100\r\n\r\n").until("401 Unauthorized");
});

test("a wrong login gets no token", async () => {
  expect(await failureOf(rest.as({ password: "wrong" }))).toContain("WRONGPASS");
  expect(await failureOf(rest.as({}))).toContain("NOAUTH");
  expect(await failureOf(startRest(scope, loopback(port)))).toContain("NOAUTH");
  expect((await rest.as({ password })).token).toBe(rest.token);
});

test("a login gets a new token after its token was revoked", async () => {
  const revoked = await addUser("revoked", "+ping");
  rest.server.revokeToken(revoked.token);
  expect(await (await addUser("revoked", "+ping")).must("PING")).toBe("PONG");
  expect(await revoked.errorOf("PING")).toStartWith("401");
});

test("the server enforces the user's rules, also in scripts, transactions and streams", async () => {
  const app = await addUser("app", "~app:* &app:* +get +set +eval +multi +exec +subscribe");
  expect(await app.must("SET", "app:k", "v")).toBe("OK");
  expect(await app.errorOf("GET", "other")).toContain("NOPERM");
  expect(await app.errorOf("EVAL", "return redis.call('GET', 'other')", 0)).toContain(
    "No permissions to access a key",
  );
  expect((await app.post("/multi-exec", [["GET", "other"]])).body).toEqual({
    error: expect.stringMatching(/^EXECABORT.*NOPERM/),
  });
  expect(await app.open("GET /subscribe/app:c/other").until("NOPERM")).toStartWith("HTTP/1.1 400");
  await app.open("GET /monitor").until("NOPERM");
  expect(await app.errorOf("ACL", "RESTTOKEN", "default", password)).toContain("NOPERM");
});

test.each(["multi", "exec"])("a transaction runs nothing if the user lacks %s", async (command) => {
  const user = await addUser(`no-${command}`, `~* +@all -${command}`);
  expect((await user.post("/multi-exec", [["SET", "partial", "v"]])).body).toEqual({
    error: expect.stringContaining("NOPERM"),
  });
  expect(await user.must("GET", "partial")).toBeNull();
});

test("a read-only token changes nothing", async () => {
  const reader = await rest.as({ password, readOnly: true });
  await rest.must("SET", "k", "v");
  for (const line of "SET k w,GETEX k EX 1,SORT l STORE k,PUBLISH c m,FLUSHALL,CONFIG GET *,EVAL return 0,SCRIPT FLUSH,ACL RESTTOKEN a b".split(
    ",",
  ))
    expect(await reader.errorOf(...line.split(" "))).toStartWith("400 NOPERM this read-only token");
  expect(await reader.errorOf("EVAL_RO", "return redis.call('SLOWLOG', 'RESET')", 0)).toContain("NOPERM");
  const sha = await rest.must("SCRIPT", "LOAD", "return redis.call(ARGV[1], 'k')");
  expect(await reader.must("EVALSHA_RO", sha, 0, "GET")).toBe("v");
  expect(await reader.errorOf("EVALSHA_RO", sha, 0, "DEL")).toContain("read-only scripts");
  await reader.open("GET /monitor").until("NOPERM");
  expect((await reader.post("/multi-exec", [["GET", "k"]])).body).toEqual([{ result: "v" }]);
});

test("the stored code of a read-only token cannot call administrative commands", async () => {
  const reader = await rest.as({ password, readOnly: true });
  const sha = await rest.must("SCRIPT", "LOAD", "return redis.call(ARGV[1], ARGV[2])");
  const definition =
    "function_name='run', flags={'no-writes'}, callback=function(_, a) return redis.call(a[1], a[2]) end";
  await rest.must("FUNCTION", "LOAD", `#!lua name=lib\nredis.register_function{${definition}}`);
  for (const call of [
    ["EVALSHA_RO", sha, 0],
    ["FCALL_RO", "run", 0],
  ]) {
    expect(await reader.must(...call, "ECHO", "hi")).toBe("hi");
    const reset = [...call, "SLOWLOG", "RESET"];
    expect(await rest.must(...reset)).toBe("OK");
    const refused = { error: expect.stringContaining("cannot run administrative commands") };
    // A large request has connections of its own.
    for (const command of [reset, [...reset, "x".repeat(600_000)]]) {
      expect((await reader.post("/", command)).body).toEqual(refused);
      for (const path of ["/pipeline", "/multi-exec"])
        expect((await reader.post(path, [command])).body).toEqual([refused]);
    }
  }
});

test("a proxy passes the restriction of a read-only token's scripts on to its shards", async () => {
  const proxy = await startInProcessProxy(scope, { servers: [`127.0.0.1:${port}:1`], redis_auth: password });
  const writer = await startRest(scope, { ...loopback(proxy.port), password });
  const reader = await writer.as({ password, readOnly: true });
  const call = ["EVALSHA_RO", await writer.must("SCRIPT", "LOAD", "return redis.call(unpack(ARGV))"), 0];
  expect(await reader.must(...call, "ECHO", "hi")).toBe("hi");
  expect(await reader.errorOf(...call, "SLOWLOG", "RESET")).toContain("cannot run administrative commands");
  expect(await writer.must(...call, "SLOWLOG", "RESET")).toBe("OK");
});

test("a read-only token cannot list keys, also not through a script or notifications", async () => {
  const reader = await rest.as({ password, readOnly: true });
  const sha = await rest.must("SCRIPT", "LOAD", "return redis.call(unpack(ARGV))");
  for (const line of "KEYS *,SCAN 0,RANDOMKEY,CLUSTERSCAN 0,CLUSTER GETKEYSINSLOT 0 9,FT._LIST,TS.QUERYINDEX a=b,TS.QUERYLABELS LABELS".split(
    ",",
  )) {
    const words = line.split(" ");
    expect(await reader.errorOf(...words)).toStartWith("400 NOPERM this read-only token");
    expect(await reader.errorOf("EVALSHA_RO", sha, 0, ...words)).toContain("or list keys");
  }
  expect(await reader.errorOf("SCAN", 0, "WITHTYPE")).toContain("NOPERM");
  for (const pattern of [
    "*",
    "_%3Fkey*",
    "%5B_%5D_keyevent@0__:set",
    "%5C__key*",
    "__keyspace@0__:a*",
    "__keyevent@0__:set",
    "__sub*",
    "__subkeyspaceitem@0__:*",
  ])
    await reader.open(`GET /psubscribe/news/${pattern}`).until("NOPERM");
  await reader.open("GET /subscribe/__keyevent@0__:set").until("NOPERM");
  await reader.open("GET /subscribe/__subkeyevent@0__:hset").until("NOPERM");
  await reader.open("GET /subscribe/__keyspace@0__:k").until("subscribe,__keyspace@0__:k,1");
  await reader.open("GET /psubscribe/news:*").until("psubscribe,news:*,1");
  await rest.open("GET /psubscribe/*").until("psubscribe,*,1");
});

test("a read-only token runs no script on a server that does not restrict scripts", async () => {
  const writer = await startRest(scope, loopback((await startRedis(scope)).port));
  const call = ["EVALSHA_RO", await writer.must("SCRIPT", "LOAD", "return redis.call('KEYS', '*')"), 0];
  expect(await writer.must(...call)).toEqual([]);
  const reader = await writer.as({ readOnly: true });
  expect(await reader.errorOf(...call)).toContain(
    "cannot run scripts, because the server does not restrict them",
  );
});

test("of the commands without keys, a read-only token may run only those listed here", () => {
  const allowed = commandTable.rows.filter(
    (row) => !row.command.keys?.length && refusalOf(commandTable, row, true) === undefined,
  );
  expect(
    allowed
      .map(({ fullName }) => fullName)
      .toSorted()
      .join(" "),
  ).toBe(
    "client|setinfo dbsize echo ft.aggregate ft.aliaslist ft.cursor ft.explain ft.explaincli ft.hybrid ft.info " +
      "ft.profile ft.search ft.syndump ft.tagvals lolwut ping script|exists time ts.mget ts.mrange ts.mrevrange",
  );
});

test("a token works only while the server accepts its login", async () => {
  const changes = [
    ["SETUSER", "u0", "off"],
    ["SETUSER", "u1", "resetpass", ">new"],
    ["DELUSER", "u2"],
  ];
  await Promise.all(
    changes.map(async (change, i) => {
      const user = await addUser(`u${i}`, "~* &* +@all");
      const stream = user.open("GET /subscribe/c");
      await Promise.all([user.must("PING"), stream.until("subscribe,c,1")]);
      await rest.must("ACL", ...change);
      await eventually(async () => (await user.post("/", ["PING"])).status === 401);
      // The server closes a deleted user's subscription before the API checks the login again.
      await stream.until(
        `event: error\ndata: ${change[0] === "DELUSER" ? "ERR the stream has ended" : "WRONGPASS"}`,
      );
      await addUser(`u${i}`, "+@all");
      await eventually(async () => (await user.post("/", ["PING"])).status === 200);
    }),
  );
});

test("a token without a login stops working when the default user gets a password", async () => {
  const server = await startSlotmesh(scope);
  const [operator, open] = await Promise.all([server.connect(), startRest(scope, loopback(server.port))]);
  await open.must("PING");
  await operator.ok("CONFIG", "SET", "requirepass", password);
  await eventually(async () => (await open.post("/", ["PING"])).status === 401);
  await operator.ok("CONFIG", "SET", "requirepass", "");
  await eventually(async () => (await open.post("/", ["PING"])).status === 200);
});

test("ACL RESTTOKEN issues a limited number of tokens", async () => {
  await Promise.all([addUser("first", "+acl|whoami"), addUser("second", "+ping")]);
  expect(await rest.errorOf("ACL", "RESTTOKEN", "first", "wrong")).toContain("WRONGPASS");
  const token = String(await rest.must("acl", "resttoken", "first", "secret"));
  expect(await rest.withToken(token).must("ACL", "WHOAMI")).toBe("first");
  expect(await rest.must("ACL", "RESTTOKEN", "first", "secret")).toBe(token);
  expect(await rest.errorOf("ACL", "RESTTOKEN", "second", "secret")).toContain("too many issued tokens");
  await rest.must("ACL", "DELUSER", "first");
  await eventually(() => rest.must("ACL", "RESTTOKEN", "second", "secret"));
});

test("only the listed origins may use the API", async () => {
  expect((await rest.fetch("/ping", undefined, { origin: "https://other.example" })).status).toBe(403);
  const headers = { origin: ORIGIN, "access-control-request-headers": "authorization" };
  const preflight = await fetch(rest.url, { method: "OPTIONS", headers });
  expect(preflight.headers.get("access-control-allow-headers")).toBe("authorization");
  expect((await rest.fetch("/ping", undefined, headers)).headers.get("access-control-allow-origin")).toBe(
    ORIGIN,
  );
});

test("discovery names the permission that it lacks", async () => {
  await addUser("narrow", "+ping");
  const backend = { ...loopback(port), username: "narrow", password: "secret" };
  expect(await failureOf(startRest(scope, backend))).toContain("+cluster|slots");
  const narrow = await startRest(scope, { ...backend, isCluster: false });
  expect(await narrow.must("PING")).toBe("PONG");
  expect(await narrow.errorOf("MODULE.COMMAND")).toMatch(/unknown command.*NOPERM.*'command'/);
});

test("HTTPS in front of a TLS server, whose renamed commands stay unreachable", async () => {
  const certificate = new TestCa(tempDir(scope)).issue();
  const config = ["rename-command SELECT pick", 'rename-command EXEC ""'];
  const server = await startRedis(scope, {}, { tls: certificate, config });
  const context = new TlsContext(certificate.files);
  const { url, token } = await startRest(
    scope,
    { ...loopback(server.port), tls: context },
    { tls: { context } },
  );
  const post = async (path: string, body = ""): Promise<string> =>
    (
      await fetch(`${url}${path}?_token=${token}`, { method: "POST", body, tls: { ca: certificate.pem.ca } })
    ).text();
  expect(url).toStartWith("https://127.0.0.1:");
  // A stall can let the TLS handshake with the server time out.
  await eventually(async () => (await post("/ping")) === '{"result":"PONG"}');
  expect(await post("/pick/1")).toContain("unknown command");
  expect(await post("/multi-exec", '[["PING"]]')).toContain("unknown command 'EXEC'");
  await eventually(async () => (await post("/ping")) === '{"result":"PONG"}');
});
