// Tests the users of a pool, and the user as which the proxy authenticates to its shards.
import { beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { commandsWith } from "../../../src/proxy/commands.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import {
  type InProcessProxy,
  type ProxySettings,
  serverLines,
  startInProcessProxy,
  startProxy,
} from "../../support/proxy/proxy.ts";
import { type Server, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const ALL = "on >pw ~* &* +@all";
const USERS = {
  admin: ALL,
  app: "on >pw ~app:* %R~ro:* %W~wo:* &news:* +@all -incr -select +select|0 (+get ~extra)",
  reader: "on >pw %R~* +@read +multi",
  nothing: "on >pw",
  disabled: "off >pw ~* +@all",
  zoë: ALL,
};
let reference: Server;
let shards: Server[];
let backend: ProxySettings;
let pool: InProcessProxy;

beforeAll(async () => {
  const config = ["user proxy on >shard-secret ~* &* +@all"];
  [reference, ...shards] = await Promise.all([
    startRedis(
      scope,
      {},
      { password: "root", config: Object.entries(USERS).map((user) => `user ${user.join(" ")}`) },
    ),
    ...[0, 1].map(() => startRedis(scope, {}, { password: "root", config })),
  ]);
  backend = { servers: serverLines(shards), redis_user: "proxy", redis_auth: "shard-secret" };
  // The patterns of SORT have the hash tag of their key, so that only the permissions decide.
  pool = await startInProcessProxy(scope, { ...backend, users: USERS, hash_tag: "{}" });
});

async function logIn(user: string, to: Pick<InProcessProxy, "connect"> = pool): Promise<Client> {
  const client = await to.connect();
  await client.ok("AUTH", Buffer.from(user), "pw");
  return client;
}

test("users get the same replies as from redis-server", async () => {
  const requests = `RESET; GET app:1; AUTH shard-secret; AUTH proxy shard-secret; AUTH disabled pw; ACL WHOAMI
    HELLO 2 AUTH app wrong; AUTH app pw; AUTH admin wrong; ACL WHOAMI; SELECT 0; SELECT 1; INCR app:1
    MSET app:1 a app:2 b; MSET app:1 x other x; MGET app:1 app:2 ro:1; DEL app:1 ro:1; GET extra; SET extra 1
    SET wo:1 a; SET wo:1 b GET; SET app:1 GET\0; BITFIELD ro:1 GET u8 0; BITFIELD ro:1 SET u8 0 1
    BLPOP other 0; WATCH other; XREAD STREAMS other 0; XREAD STREAMS app:s 0; EVAL return 1 other
    SORT app:l BY nosort; SORT app:{l} BY {l}*; SORT_RO app:{l} GET {l}*; SORT app:l STORE other
    MULTI; SET app:1 x; GET other; EXEC; MULTI; GET app:1; EXEC
    PUBLISH other x; SPUBLISH other x; PUBLISH news:1 x; SUBSCRIBE news:1 other; SSUBSCRIBE other
    PSUBSCRIBE news:1*; PSUBSCRIBE news:*; GET other; RESET; PING
    AUTH reader pw; SORT_RO app:{l} GET {l}*; CLIENT LIST; MULTI; EXEC; GET app:1
    AUTH zoë pw; ACL WHOAMI; CLIENT KILL USER missing`;
  const [ours, theirs] = await Promise.all([pool.connect(), reference.connect()]);
  for (const request of requests.split(/[;\n] */)) {
    const words = request.split(" ").map((word) => Buffer.from(word));
    expect([request, await ours.ask(...words)]).toEqual([request, await theirs.ask(...words)]);
  }
});

test("a user without permissions can run only the commands that need no authentication", async () => {
  const client = await logIn("nothing");
  for (const { fullName, subcommands, command } of pool.proxy.pools[0]!.commands.table.rows) {
    if (subcommands.length > 0 || ["auth", "hello", "quit", "reset"].includes(fullName)) continue;
    const words = fullName.split("|");
    while (words.length < Math.abs(command.arity)) words.push("x");
    expect(await client.ask(...words), fullName).toContain("NOPERM");
  }
});

test("on Redis shards, only an unrestricted user can run scripts and learned commands", async () => {
  const [app, admin] = await Promise.all([logIn("app"), logIn("admin")]);
  for (const name of ["EVAL", "EVAL_RO", "EVALSHA", "EVALSHA_RO", "FCALL", "FCALL_RO"])
    expect(await app.ask(name, "x", 1, "app:1")).toMatch(/^-NOPERM .* inside a script/);
  expect(await admin.ask("EVAL", "return 1", 0)).toBe(1);
  // The learned subcommand shifts the IDs of the built-in commands that follow it.
  const subcommand = "*6 +object|new :3 *0 :2 :2 :1";
  const reply = `*2 *6 +new :2 *0 :1 :1 :1 *10 +object :-2 *0 :0 :0 :0 *0 *0 *0 *1 ${subcommand} `;
  pool.proxy.pools[0]!.commands = commandsWith(Buffer.from(reply.replaceAll(" ", "\r\n")));
  for (const words of [["NEW"], ["OBJECT", "NEW"]]) {
    expect(await app.ask(...words, "app:1")).toMatch(/^-NOPERM .* only the shards know/);
    expect(await admin.ask(...words, "app:1")).toMatch(/^-ERR unknown/);
  }
  expect(await app.ask("SELECT", 1)).toMatch(/^-NOPERM .* 'select'/);
});

test("the proxy enforces rules for databases on a Redis shard, which lacks them", async () => {
  const settings = { servers: serverLines([shards[0]!]), redis_db: 1, users: { shop: `${ALL} db=1` } };
  const shop = await logIn("shop", await startInProcessProxy(scope, { ...backend, ...settings }));
  await shop.ok("SET", "confined", 1);
  for (const line of ["SELECT 0", "MOVE confined 0", "COPY confined b DB 0", "FLUSHALL"])
    expect(await shop.ask(...line.split(" "))).toBe("-NOPERM No permissions to access database");
  expect(await shop.ask("COPY", "confined", "b", "DB\0x", 0)).toMatch(/^-NOPERM/);
  expect(await shop.ask("FT.SEARCH", "index", "*")).toMatch(/^-NOPERM .* cannot keep a search/);
  expect(await shop.ask("DEL", "confined")).toBe(1);
});

test("a module's command has the arity that the shard reports, and its keys are still checked", async () => {
  const app = await logIn("app");
  const reply = "*2 *6 +JSON.TOGGLE :-2 *0 :1 :1 :1 *6 +json.mget :-1 *0 :1 :1 :1 ";
  pool.proxy.pools[0]!.commands = commandsWith(Buffer.from(reply.replaceAll(" ", "\r\n")));
  expect(await app.ask("JSON.TOGGLE", "app:1")).toMatch(/^-ERR unknown/); // these shards have no modules
  expect(await app.ask("JSON.TOGGLE", "other")).toMatch(/^-NOPERM/);
  expect(await app.ask("JSON.MGET", "app:1")).toMatch(/^-ERR wrong number/);
});

test.each([
  "SET wo:1 x GET\0",
  "BITFIELD ro:1 SET\0 u8 0 1",
  "XREAD STREAMS\0 other 0",
  "GEORADIUS app:g 0 0 1 m store\0x other",
  "GEORADIUSBYMEMBER app:g a 1 m STOREDIST\0 other",
  "SORT app:l STORE\0 other",
  "SORT_RO app:l GET\0 *",
])("an option that Redis would end at a NUL byte is refused: %j", async (request) => {
  expect(await (await logIn("app")).ask(...request.split(" "))).toMatch(/^-(ERR syntax error|NOPERM)/);
});

test("no ACL subcommand reaches a shard", async () => {
  const client = await logIn("admin");
  expect(await client.ask("ACL", "HELP")).toContain("WHOAMI");
  expect(await client.ask("ACL", "CAT")).toContain("keyspace");
  expect(await client.ask("ACL", "CAT", "hyperloglog")).toContain("pfadd");
  expect(await client.ask("ACL", "CAT", "missing")).toContain("Unknown category");
  expect(await client.text("ACL", "GENPASS", "32")).toMatch(/^[0-9a-f]{8}$/);
  expect(await client.ask("ACL", "SETUSER", "new")).toContain("only ACL WHOAMI");
  void (await client.pipeline([["MULTI"], ["ACL", "LIST"], ["ACL", "WHOAMI"], ["EXEC"]]));
  for (const shard of shards)
    expect(await (await shard.connect()).text("INFO", "commandstats")).not.toContain("cmdstat_acl");
});

test("HELLO authenticates, and CLIENT LIST and CLIENT KILL know the user", async () => {
  const [admin, client] = await Promise.all([logIn("admin"), pool.connect()]);
  await client.must("HELLO", 3, "AUTH", "reader", "pw");
  expect(await admin.text("CLIENT", "LIST")).toContain("user=reader redir=-1 resp=3");
  expect(await admin.ask("CLIENT", "KILL", "USER", "reader")).toBe(1);
  await client.untilClosed();
});

test("RESET restores the input limits of an unauthenticated client", async () => {
  const client = await logIn("admin");
  client.write("RESET\r\n*11\r\n");
  expect(String(await client.untilClosed())).toContain("unauthenticated multibulk length");
});

test("a reload affects only the clients that lose access", async () => {
  const own = await startInProcessProxy(scope, {
    ...backend,
    users: { app: ALL, gone: ALL, off: ALL, default: "on nopass +ping" },
  });
  const after = async (requests: string): Promise<Client> => {
    const client = await logIn("app", own);
    client.write(`${requests}\r\n`);
    await client.read();
    return client;
  };
  const losers = await Promise.all([
    own.connect(),
    logIn("gone", own),
    logIn("off", own),
    ...["SUBSCRIBE lost", "PSUBSCRIBE k*", "SSUBSCRIBE lost", "PING\r\nBLPOP lost 0"].map(after),
  ]);
  const [subscriber, blocked, aborted, queued] = await Promise.all([
    after("SUBSCRIBE kept"),
    after("PING\r\nBLPOP kept 0"),
    after("MULTI"),
    after("MULTI"),
  ]);
  await aborted.must("SET", "lost", 1);
  await queued.must("RPUSH", "kept", "x");
  const { set } = own.proxy.pools[0]!;
  await own.reload({ users: { app: "on >new ~kept &kept +@all", off: `${ALL} off`, default: ALL } });
  expect(own.proxy.pools[0]!.set).toBe(set);
  await Promise.all(losers.map((client) => client.untilClosed()));
  expect(await aborted.ask("EXEC")).toMatch(/^-EXECABORT .*NOPERM/);
  expect(await queued.ask("EXEC")).toEqual([1]);
  expect(await queued.ask("PUBLISH", "kept", "x")).toBe(1);
  for (const client of [blocked, subscriber]) expect(String((await client.read()).raw)).toContain("kept");
});

test("a changed ACL file is reloaded, unless it is invalid", async () => {
  const file = join(tempDir(scope), "users.acl");
  writeFileSync(file, `user app ${ALL}\n`);
  const own = await startProxy(scope, { ...backend, acl_file: file });
  const client = await logIn("app", own);
  writeFileSync(file, "user app mistyped\n");
  await own.child.waitForOutput("users.acl:1: Syntax error");
  expect(await client.ask("PING")).toBe("PONG");
  writeFileSync(file, "");
  await client.untilClosed();
  expect(await (await own.connect()).ask("PING")).toMatch(/^-NOAUTH/);
});

test("a shard's error does not reveal the proxy's password", async () => {
  const shard = await startRedis(scope, {}, { config: ['rename-command auth ""'] });
  const own = await startInProcessProxy(scope, { ...backend, users: USERS });
  await own.reload({ servers: serverLines([shard]) });
  const client = await logIn("admin", own);
  for (const text of [await client.ask("GET", "a"), await client.ask("SUBSCRIBE", "a"), own.logText()])
    expect(text).toMatch(/unknown command 'AUTH'\n?$/);
});
