// Two users from `slotmesh init --app` share a cluster. With three masters, databases 1 and 4 are on the same one.
import { beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Repository, Schema } from "redis-om";
import { userLinesOf } from "../../../src/acl/acl-file.ts";
import { splitWords } from "../../../src/base/words.ts";
import type { EmbeddedCluster } from "../../../src/embed/api.ts";
import { startCluster } from "../../../src/embed/index.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { filesIn, mustInit } from "../../support/deploy/init.ts";
import { eventually } from "../../support/eventually.ts";
import { JobQueue } from "../../support/job-queues/job-queue.ts";
import { JOB_LIBRARIES } from "../../support/job-queues/libraries.ts";
import { createClient } from "../../support/redis-om.ts";
import { encodeRequest } from "../../support/resp.ts";
import { loopback, startRest } from "../../support/rest-client.ts";
import { tempDir } from "../../support/temp.ts";

const DATABASES = { shop: 1, blog: 4, wiki: 2, app: 3, admin: 0 };
type UserName = keyof typeof DATABASES;
const DENIED = "NOPERM No permissions to access database";

const scope = fileScope();
let files: Record<string, string>;
let cluster: EmbeddedCluster;
const ports = { proxy: 0, node: 0 };

const passwordOf = (user: UserName): string => files[`${user}.password`]!.trim();
const requests = (text: string) => text.split(/;\s+/).map((line) => splitWords(line)!);
const replyTo = async (client: Client, line: string): Promise<string> =>
  String((await client.reply(...splitWords(line)!)).raw);

async function connect(user: UserName, port = ports.proxy, database = DATABASES[user]): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  await client.ok("AUTH", user, passwordOf(user));
  if (database !== 0) await client.ok("SELECT", database);
  return client;
}

/** Changes a key in each other database, and then one in that of `shop`. */
async function writeEverywhere(key: string, ownKey: string): Promise<void> {
  for (const user of ["blog", "wiki", "admin"] as const) await (await connect(user)).ok("SET", key, 1);
  await (await connect("shop")).ok("SET", ownKey, 1);
}

async function receivedUntil(client: Client, text: string): Promise<string> {
  await eventually(() => client.received.includes(text), text);
  return String(client.received);
}

beforeAll(async () => {
  const directory = join(tempDir(scope), "cluster");
  await mustInit(directory, "--hosts", "127.0.0.1", "--app", "shop=1,blog=4,wiki=2");
  files = filesIn(directory);
  const users = userLinesOf(files["users.acl"]!).map(({ name, words }) => [name, words.join(" ")]);
  const config = { "cluster-pinned-databases": "yes", "notify-keyspace-events": "KE$" };
  cluster = await startCluster({ masters: 3, replicas: 0, config, users: Object.fromEntries(users) });
  scope.defer(() => cluster.stop());
  ports.proxy = (await cluster.proxy()).port;
  ports.node = cluster.nodes[0]!.port;
  await (await connect("blog", ports.node)).ok("SET", "secret", "blog");
});

describe.each(["proxy", "node"] as const)("connected to the %s", (place) => {
  test("an application cannot reach another database", async () => {
    const shop = await connect("shop", ports[place], 0);
    for (const line of [
      "GET secret",
      "SCAN 0",
      "DBSIZE",
      "FLUSHDB",
      "WATCH secret",
      "MOVE secret 1",
      "FT._LIST",
    ])
      expect(await replyTo(shop, line)).toContain(DENIED);
    expect(await replyTo(shop, `CLUSTER GETKEYSINSLOT ${pinnedSlotOf(4)} 9`)).toContain(DENIED);
    await shop.mustAll(requests("SELECT 1; SET secret shop"));
    const lines = `SELECT 4; SELECT 0; FLUSHALL; SWAPDB 1 4; MOVE secret 4; COPY secret secret REPLACE DB 4;
      PUBLISH __keyevent@4__:del secret`;
    for (const { raw } of await shop.pipeline(requests(lines))) expect(String(raw)).toContain(DENIED);
    expect(await replyTo(shop, `EVAL "return redis.call('select', 4)" 0`)).toContain("access database");
    expect(await replyTo(shop, `EVAL "return redis.call('flushall')" 0`)).toContain("access database");
    const transaction = await shop.pipeline(requests("MULTI; SELECT 4; DEL secret; EXEC"));
    expect(String(transaction.at(-1)!.raw)).toContain("EXECABORT");
    await shop.mustAll(requests("KEYS *; SORT list BY x*; FLUSHDB"));
    expect(await (await connect("blog")).ask("GET", "secret")).toBe("blog");
  });

  test("an application cannot administer the server", async () => {
    const shop = await connect("shop", ports[place]);
    const lines = `CLIENT KILL USER blog; CLIENT PAUSE 1; CLIENT UNBLOCK 1; FUNCTION FLUSH; FUNCTION LOAD x; SCRIPT FLUSH;
      SCRIPT KILL; CONFIG SET maxmemory 1; ACL SETUSER shop alldbs; MONITOR; SLOWLOG GET; HOTKEYS GET; SYNC;
      CLUSTER FLUSHSLOT 0; REPLCONF SEARCH x; MIGRATE 127.0.0.1 ${ports.node} secret 4 1`;
    for (const { raw } of await shop.pipeline(requests(lines))) expect(String(raw)).toStartWith("-NOPERM");
  });

  test("an application searches only its own index, although the others have the same name", async () => {
    const [shop, blog, admin] = [
      await connect("shop", ports[place]),
      await connect("blog"),
      await connect("admin"),
    ];
    const create = `FT.CREATE ${place} PREFIX 1 ${place}: SCHEMA title TEXT`;
    const search = `FT.SEARCH ${place} * NOCONTENT`;
    for (const client of [blog, admin])
      await client.mustAll(requests(`${create}; HSET ${place}:hidden title a`));
    expect(await replyTo(shop, search)).toMatch(/^-.*no such index/i);
    await shop.mustAll(requests(`${create}; HSET ${place}:own title a`));
    expect(await shop.ask(...splitWords(search)!)).toEqual([1, `${place}:own`]);
    await shop.ok("FT.DROPINDEX", place, "DD");
    expect(await blog.ask(...splitWords(search)!)).toEqual([1, `${place}:hidden`]);
  });

  test.each([2, 3])("RESP%d delivers only the own database's notifications", async (protocol) => {
    const subscribers = await Promise.all([0, 1].map((database) => connect("shop", ports[place], database)));
    const channels = [0, 2, 4].flatMap((n) => [`__keyevent@${n}__:set`, `__keyspace@${n}__:hidden`]);
    const witness = await connect("admin");
    for (const client of [...subscribers, witness]) {
      await client.must("HELLO", protocol);
      client.write(
        Buffer.concat(
          [
            ["SUBSCRIBE", ...channels],
            ["PSUBSCRIBE", "*"],
          ].map(encodeRequest),
        ),
      );
      await receivedUntil(client, "psubscribe");
    }
    await writeEverywhere("hidden", "first");
    const listed = await (
      await connect("shop", ports[place])
    ).pipeline(requests("PUBSUB CHANNELS; MULTI; PUBSUB CHANNELS; EXEC"));
    expect(listed.map(({ raw }) => String(raw)).join("")).toBe("*0\r\n+OK\r\n+QUEUED\r\n*1\r\n*0\r\n");
    // The proxy has passed on the notifications of the other masters once an unconfined client has them.
    for (const n of [0, 2, 4]) await receivedUntil(witness, `__keyevent@${n}__:set\r\n$6\r\nhidden`);
    await (await connect("shop")).ok("SET", "last", 1);
    for (const client of subscribers) {
      const messages = (await receivedUntil(client, "__keyspace@1__:last")).split("psubscribe")[1];
      expect(messages).not.toMatch(/@[024]__/);
    }
  });

  test.each(["", " BCAST"])("CLIENT TRACKING ON%s reports only the own database's keys", async (mode) => {
    const shop = await connect("shop", ports[place]);
    await shop.mustAll(requests(`HELLO 3; CLIENT TRACKING ON${mode}; MGET cached own`));
    await (await connect("admin", ports.node)).ok("FLUSHDB");
    await writeEverywhere("cached", "own");
    expect((await receivedUntil(shop, "$3\r\nown")).match(/invalidate\r\n./g)).toEqual(["invalidate\r\n*"]);
    expect(String(shop.received)).not.toContain("cached");
    await (await connect("shop")).ok("SET", "cached", 1);
    await receivedUntil(shop, "$6\r\ncached");
  });
});

for (const library of JOB_LIBRARIES)
  test.skipIf(library.missingPackage !== undefined)(`${library.name} runs as such a user`, async () => {
    const queue = new JobQueue(
      scope,
      library,
      `redis://wiki:${passwordOf("wiki")}@127.0.0.1:${ports.proxy}/2`,
    );
    await queue.enqueue(3);
    queue.ensureWorker();
    await queue.untilCompleted();
    expect(new Set(queue.runs).size).toBe(3);
  });

test.each([
  ["app", 0],
  ["app", 3],
  ["wiki", 2],
] as const)("redis-om runs as %s on database %d", async (user, database) => {
  const url = `redis://${user}:${passwordOf(user)}@127.0.0.1:${ports.proxy}/${database}`;
  const client = createClient({ url, socket: { connectTimeout: 600_000 } });
  await client.connect();
  scope.defer(() => client.disconnect());
  const notes = new Repository(new Schema("note", { text: { type: "text" } }), client);
  await notes.createIndex();
  await notes.save(String(database), { text: "hello" });
  expect(await notes.search().where("text").matches("hello").allIds()).toEqual([String(database)]);
});

test("a token of the HTTP API has its user's databases", async () => {
  const backend = { ...loopback(ports.node), username: "shop", password: passwordOf("shop") };
  const own = await startRest(scope, { ...backend, database: 1 });
  expect(await own.must("SET", "secret", "http")).toBe("OK");
  expect(await own.errorOf("COPY", "secret", "x", "DB", 4)).toContain(DENIED);
  expect(await own.errorOf("ACL", "RESTTOKEN", "blog", passwordOf("blog"))).toContain("NOPERM");
  const events = own.open("POST /psubscribe/*", "Content-Length: 0\r\n\r\n");
  await events.until("psubscribe");
  await writeEverywhere("hidden", "last");
  expect(await events.until("last")).not.toContain("hidden");
  await expect(startRest(scope, { ...backend, database: 4 })).rejects.toThrow(DENIED);
  expect(await (await startRest(scope, backend)).errorOf("GET", "hidden")).toContain(DENIED);
});

test("the dashboard's console and key browser have their user's databases", async () => {
  const args = ["dashboard", `127.0.0.1:${ports.node}`, "--user", "blog"];
  const { url } = await spawnDashboard(scope, args, { env: { REDISCLI_AUTH: passwordOf("blog") } });
  const page = await DashboardClient.open(scope, url);
  await page.untilOk(3);
  const show = (database: number): Promise<string[]> =>
    Promise.all(
      [
        page.call("command", { line: "KEYS secret", database }),
        page.call("scan", { pattern: "secret", database }),
      ].map((call) => call.then(JSON.stringify, String)),
    );
  for (const text of await show(4)) expect(text).toContain("secret");
  for (const text of [...(await show(0)), ...(await show(1))]) expect(text).toContain(DENIED);
});
