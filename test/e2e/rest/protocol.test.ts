// Tests the forms of requests and responses of the HTTP API, in front of a solo node and of real servers.
import { Redis } from "@upstash/redis";
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { variants } from "../../support/repetitions.ts";
import { loopback, type RestClient, startRest } from "../../support/rest-client.ts";
import { startRedis, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const SERVERS = [
  ["slotmesh", () => startSlotmesh(scope)] as const,
  ["redis-server", () => startRedis(scope)] as const,
  ...PEERS.filter(hasPeer).map((peer) => [peer, () => startPeer(scope, peer)] as const),
];

describe.each(variants(SERVERS, 0, 1))("in front of %s", (_name, start) => {
  let rest: RestClient;
  beforeAll(async () => {
    rest = await startRest(scope, loopback((await start()).port));
  });
  beforeEach(() => rest.must("FLUSHALL"));
  const text = async (...request: Parameters<RestClient["fetch"]>): Promise<string> =>
    (await rest.fetch(...request)).text();

  test("arguments keep their digits and their text", async () => {
    await text(
      "/",
      String.raw` [ "rpush", "l", 9007199254740993, -1.50, true, "é\u00e9\ud83d\ude00\"\\\n", "" ] `,
    );
    expect(await rest.must("LRANGE", "l", 0, -1)).toEqual([
      "9007199254740993",
      "-1.50",
      "true",
      'éé😀"\\\n',
      "",
    ]);
    expect(await text("/", '["INCRBY","n",9223372036854775807]')).toBe('{"result":9223372036854775807}');
    expect(await rest.errorOf("SET", "k", null)).toBe("400 ERR null args are not supported");
    expect(await rest.errorOf()).toBe("400 ERR empty command");
    expect(await rest.errorOf("GET", "l")).toStartWith("400 WRONGTYPE");
    expect(await rest.errorOf("NOPE", "secret")).toBe("400 ERR unknown command 'NOPE'");
  });

  test("large values arrive whole", async () => {
    for (const value of ["x".repeat(3_000_000), `${"é".repeat(1_500_000)}"`]) {
      await rest.must("SET", "k", value);
      expect((await rest.must("GET", "k")) === value).toBe(true);
    }
  });

  test("the path form takes bytes from the path, then the body, then the query", async () => {
    expect(await text("/set/a%2Fb%ff?EX=1000&NX", new Uint8Array([0, 255]))).toBe('{"result":"OK"}');
    expect(await text("/get/a%2Fb%FF", undefined, { "upstash-encoding": "base64" })).toBe(
      '{"result":"AP8="}',
    );
    expect(await text("/get/a%2Fb%FF")).toBe('{"result":"\\u0000\ufffd"}');
    expect(await text("/persist/a%2Fb%FF")).toBe('{"result":1}');
    expect(await (await fetch(`${rest.url}/echo?a+b&_token=${rest.token}`)).text()).toBe('{"result":"a b"}');
  });

  test("base64 encodes every string except a whole reply of OK", async () => {
    const script = "return {redis.status_reply('OK'), {{}, 1, false}, redis.error_reply('E x')}";
    const body = JSON.stringify([["SET", "k", "OK"], ["GET", "k"], ["PING"], ["EVAL", script, 0]]);
    expect(JSON.parse(await text("/pipeline", body, { "upstash-encoding": "base64" }))).toEqual([
      { result: "OK" },
      { result: "T0s=" },
      { result: "UE9ORw==" },
      { result: ["T0s=", [[], 1, null], { error: "E x" }] },
    ]);
  });

  test("resp2 returns the server's bytes", async () => {
    const headers = { "upstash-response-format": "resp2" };
    expect(await text("/pipeline", '[["SET","k","v"],["GET","k"]]', headers)).toBe("+OK\r\n$1\r\nv\r\n");
    expect((await rest.fetch("/ping", undefined, { ...headers, "upstash-encoding": "base64" })).status).toBe(
      400,
    );
  });

  test("a pipeline continues after errors, and a transaction names why it was discarded", async () => {
    const error = { error: expect.any(String) };
    expect(
      await rest.post("/pipeline", [["INCR", "n"], ["LPOP", "n"], [null], ["GET"], ["INCR", "n"]]),
    ).toEqual({
      status: 200,
      body: [{ result: 1 }, error, error, error, { result: 2 }],
    });
    expect(
      await rest.post("/multi-exec", [["SET", "k", "v"], ["LPOP", "n"], ["DBSIZE"], ["BLPOP", "l", 0]]),
    ).toEqual({
      status: 200,
      body: [{ result: "OK" }, error, { result: 2 }, { result: null }],
    });
    expect(await rest.post("/multi-exec", [["DEL", "k"], ["GET"]])).toEqual({
      status: 400,
      body: { error: expect.stringMatching(/^EXECABORT.*wrong number of arguments for 'get'/) },
    });
    expect(await rest.must("GET", "k")).toBe("v");
  });

  test("no command changes the state of the shared connection", async () => {
    const commands = (
      "sElEcT 1,AUTH x,HELLO 3,MULTI,EXEC,DISCARD,WATCH k,RESET,QUIT,client REPLY off,CLIENT TRACKING on,SUBSCRIBE c," +
      "SSUBSCRIBE c,MONITOR,READONLY,ASKING,SYNC,PSYNC ? -1,REPLCONF ACK 0,script Debug yes,WAIT 1 0"
    )
      .split(",")
      .map((line) => line.split(" "));
    await rest.must("SET", "k", "v");
    const refused = { error: expect.stringContaining("the HTTP API does not support") };
    const { body } = await rest.post("/pipeline", [...commands, ["GET", "k"]]);
    expect(body).toEqual([...commands.map(() => refused), { result: "v" }]);
    for (const command of commands) expect((await rest.post("/multi-exec", [command])).body).toEqual(refused);
    expect(await rest.errorOf("script|debug", "yes")).toContain("unknown command");
    expect(await rest.must("CLIENT", "SETINFO", "LIB-NAME", "x")).toBe("OK");
  });

  test("a blocked request delays no other, and stops when its client leaves", async () => {
    const isBlocked = async (count: number): Promise<boolean> =>
      String(await rest.must("INFO", "clients")).includes(`blocked_clients:${count}\r`);
    const leaving = rest.open("GET /blpop/l/0");
    await eventually(() => isBlocked(1));
    const staying = rest.must("BLPOP", "l", 0);
    await eventually(() => isBlocked(2));
    leaving.socket.destroy();
    await eventually(() => isBlocked(1));
    await rest.must("RPUSH", "l", "a", "b");
    expect([await staying, await rest.must("LPOP", "l")]).toEqual([["l", "a"], "b"]);
  });

  test("a script with allow-key-locking runs under the SHA1 of its text", async () => {
    for (const flags of ["allow-key-locking", "no-writes,allow-key-locking"]) {
      const script = `#!lua flags=${flags}\nreturn 'allow-key-locking'`;
      const sha = createHash("sha1").update(script).digest("hex");
      expect(await rest.errorOf("EVALSHA", sha, 0)).toContain("NOSCRIPT");
      expect(await rest.must("EVAL", script, 0)).toBe("allow-key-locking");
      expect(await rest.must("EVALSHA", sha, 0)).toBe("allow-key-locking");
      expect(await rest.must("SCRIPT", "LOAD", script)).toBe(sha);
      expect(await rest.must("SCRIPT", "EXISTS", sha)).toEqual([1]);
    }
  });

  test("a line break in a message forges no event", async () => {
    const [channels, patterns] = [rest.open("POST /subscribe/a/b"), rest.open("GET /psubscribe/b*")];
    await Promise.all([channels.until("subscribe,b,2"), patterns.until("psubscribe,b*,1")]);
    await rest.must("PUBLISH", "b", "x\r\n\ndata: message,a,end");
    await Promise.all([channels.until("end\n"), patterns.until("end\n")]);
    const payload = String.raw`x\r\n\ndata: message,a,end`;
    expect(channels.events).toEqual(["subscribe,a,1", "subscribe,b,2", `message,b,${payload}`]);
    expect(patterns.events).toEqual(["psubscribe,b*,1", `pmessage,b*,b,${payload}`]);
    for (const { socket } of [channels, patterns]) socket.destroy();
    await eventually(async () => (await rest.must("PUBLISH", "b", "")) === 0);
  });

  test("/monitor streams the commands", async () => {
    const monitor = rest.open("POST /monitor");
    await monitor.until('data: "OK"');
    await rest.must("GET", "watched");
    await monitor.until('"GET" "watched"');
    monitor.socket.destroy();
  });

  test("@upstash/redis works unchanged", async () => {
    const redis = new Redis({ url: rest.url, token: rest.token });
    await Promise.all([redis.set("k", { a: ["é"] }), redis.sadd("s", "OK")]);
    const syncToken = redis.readYourWritesSyncToken;
    expect(await redis.multi().get("k").smembers("s").exec()).toEqual([{ a: ["é"] }, ["OK"]]);
    expect(redis.readYourWritesSyncToken).not.toBe(syncToken);
    expect(await redis.scan(0, { match: "s", count: 1000, withType: true })).toEqual([
      "0",
      [{ key: "s", type: "set" }],
    ]);
    const subscriber = redis.subscribe("news");
    await new Promise((resolve) => subscriber.on("subscribe", resolve));
    const received = new Promise((resolve) => subscriber.on("message", resolve));
    await redis.publish("news", { n: 1 });
    expect(await received).toEqual({ channel: "news", message: { n: 1 } });
    await subscriber.unsubscribe();
  });
});

test("BLMOVEM waits for its whole batch", async () => {
  const rest = await startRest(scope, loopback((await startSlotmesh(scope)).port));
  const moved = rest.must("BLMOVEM", "{b}from", "{b}to", "LEFT", "RIGHT", 0, "EXACTLY", 2, "BULK");
  await eventually(async () => String(await rest.must("INFO", "clients")).includes("blocked_clients:1\r"));
  for (const element of ["a", "b"]) await rest.must("RPUSH", "{b}from", element);
  expect(await moved).toEqual(["a", "b"]);
});
