// Tests commands that depend on connection state, such as MULTI, SELECT, AUTH, CLIENT and SUBSCRIBE. The
// proxy must return the same bytes as a single redis-server.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type RunningProxy, serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { printable } from "../../support/resp.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
let reference: Server;
let proxy: RunningProxy;

beforeAll(async () => {
  const [first, ...shards] = await Promise.all([0, 1, 2, 3].map(() => startRedis(scope, { databases: 4 })));
  reference = first!;
  proxy = await startProxy(scope, { fan_out: true, servers: serverLines(shards) });
});

/** Runs lines of the form `connection: request`. Returns each line followed by its reply. */
async function play(port: number, protocol: 2 | 3, lines: readonly string[]): Promise<string[]> {
  const clients = new Map<string, Client>();
  const transcript: string[] = [];
  for (const line of lines) {
    const [name = "", rest = ""] = line.trim().split(": ");
    let client = clients.get(name);
    if (client === undefined) {
      client = await Client.open(port, { protocol });
      scope.defer(() => client?.close());
      clients.set(name, client);
    }
    const words = rest.split(" ").map((word) => (word === "''" ? "" : word));
    transcript.push(`${line} -> ${printable((await client.reply(...words)).raw)}`);
  }
  for (const client of clients.values()) client.close();
  return transcript;
}

const SCENARIOS: Readonly<Record<string, string>> = {
  transactions: `
    a: MULTI
    a: MULTI
    a: SET k 1
    a: INCR k
    a: NOSUCH
    a: EXEC
    a: EXEC
    a: DISCARD
    a: MULTI
    a: EXEC
    a: WATCH k
    b: SET k 5
    a: MULTI
    a: GET k
    a: EXEC
    a: WATCH k
    a: GET k
    a: MULTI
    a: INCR k
    a: WATCH k
    a: EXEC
    a: WATCH k
    a: UNWATCH
    b: INCR k
    a: MULTI
    a: PING
    a: ECHO hi
    a: GET k
    a: EXEC
    a: WATCH k
    a: MULTI
    a: DISCARD
    b: GET k`,
  "SELECT, AUTH, HELLO and client names": `
    a: SELECT 2
    a: SET d 1
    a: DBSIZE
    a: SELECT 0
    a: EXISTS d
    a: SELECT x
    a: SELECT -1
    a: CLIENT GETNAME
    a: CLIENT SETNAME me
    a: CLIENT GETNAME
    a: CLIENT SETNAME ''
    a: AUTH x
    a: AUTH default x
    a: AUTH other x
    a: HELLO 4
    a: HELLO x
    a: HELLO 2 NOPE
    a: RESET
    a: PING`,
  "blocking list commands": `
    a: BLPOP nokey 0.05
    b: RPUSH list 1 2 3
    a: BLPOP list 0
    a: BRPOPLPUSH list list 1
    a: LRANGE list 0 -1
    a: BLPOP list x`,
  "CLIENT LIST and CLIENT KILL arguments": `
    a: CLIENT LIST x
    a: CLIENT LIST TYPE
    a: CLIENT LIST TYPE x
    a: CLIENT LIST TYPE normal x
    a: CLIENT LIST TYPE master
    a: CLIENT LIST TYPE pubsub
    a: CLIENT LIST ID
    a: CLIENT LIST ID x
    a: CLIENT LIST ID 99999 x
    a: CLIENT LIST ID 99999 -1
    a: CLIENT KILL 1.2.3.4:5
    a: CLIENT KILL ID x
    a: CLIENT KILL ID 0
    a: CLIENT KILL ID 99999
    a: CLIENT KILL TYPE x
    a: CLIENT KILL USER x
    a: CLIENT KILL SKIPME x
    a: CLIENT KILL TYPE pubsub LADDR 1.2.3.4:5
    a: CLIENT HELP
    a: INFO nosuch
    a: MULTI
    a: EXEC x
    a: EXEC`,
  "scripts and RANDOMKEY across shards": `
    a: SCRIPT LOAD return
    a: SCRIPT EXISTS 63143b6f8007b98c53ca2149822777b3566f9241 x
    a: EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 1 a
    a: EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 1 b
    a: EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 1 c
    a: EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 1 d
    a: SCRIPT FLUSH x
    a: SCRIPT FLUSH
    a: SCRIPT EXISTS 63143b6f8007b98c53ca2149822777b3566f9241
    a: FUNCTION DELETE x
    a: FLUSHALL
    a: RANDOMKEY
    a: SET only 1
    a: RANDOMKEY
    a: RANDOMKEY x`,
};

test.each(Object.keys(SCENARIOS))("the proxy replies like redis-server: %s", async (name) => {
  const lines = SCENARIOS[name]!.trim().split("\n");
  for (const protocol of [2, 3] as const) {
    const [theirs, ours] = await Promise.all(
      [reference.port, proxy.port].map((port) => play(port, protocol, lines)),
    );
    expect(ours!).toEqual(theirs!);
  }
});

test("the proxy requires authentication like redis-server", async () => {
  const [protectedRedis, shard] = await Promise.all(
    [0, 1].map(() => startRedis(scope, {}, { password: "secret" })),
  );
  const guarded = await startProxy(scope, { redis_auth: "secret", servers: serverLines([shard!]) });
  const lines = `
    a: PING
    a: NOSUCH
    a: GET
    a: COMMAND COUNT
    a: CLIENT ID
    a: MULTI
    a: AUTH
    a: AUTH wrong
    a: AUTH default wrong
    a: AUTH other secret
    a: HELLO 2
    a: HELLO 2 AUTH default wrong
    a: HELLO 2 SETNAME x
    a: AUTH secret
    a: CLIENT GETNAME
    a: PING
    a: AUTH wrong
    a: PING
    a: RESET
    a: PING
    a: AUTH default secret
    a: GET nokey
    b: QUIT`
    .trim()
    .split("\n");
  const [theirs, ours] = await Promise.all(
    [protectedRedis!.port, guarded.port].map((port) => play(port, 2, lines)),
  );
  expect(ours!).toEqual(theirs!);
});

test.each([2, 3] as const)("Pub/Sub replies and messages match redis-server, RESP%d", async (protocol) => {
  const [theirs, ours] = await Promise.all(
    [reference.port, proxy.port].map(async (port) => {
      const [listener, publisher] = await Promise.all([Client.open(port, { protocol }), Client.open(port)]);
      scope.defer(() => void [listener, publisher].map((client) => client.close()));
      const before = listener.received.length;
      const received = (): string => printable(listener.received.subarray(before), 10_000);
      const publish = async (channel: string): Promise<void> => {
        await publisher.must("PUBLISH", channel, `to ${channel}`);
        await eventually(() => received().includes(`to ${channel}`), "the message arrives");
      };
      const sendAndWaitFor = async (words: string, end: string): Promise<void> => {
        const from = received().length;
        listener.write(`${words}\r\n`);
        await eventually(() => received().slice(from).includes(end), `${words}: ${end}`);
      };
      await sendAndWaitFor("subscribe one two three four", ":4");
      for (const channel of ["one", "two", "three", "four"]) await publish(channel);
      await sendAndWaitFor("psubscribe p*", ":5");
      await publish("pattern");
      await sendAndWaitFor("unsubscribe one none", "none");
      await sendAndWaitFor("ping", protocol === 2 ? "pong" : "PONG");
      if (protocol === 2) await sendAndWaitFor("get k", "in this context");
      await sendAndWaitFor("unsubscribe two three four", ":1");
      await sendAndWaitFor("punsubscribe", ":0");
      await sendAndWaitFor("unsubscribe", ":0");
      await sendAndWaitFor("get nokey", protocol === 2 ? "$-1" : "_");
      return received();
    }),
  );
  expect(ours!).toBe(theirs!);
});

test("CLIENT LIST filters clients, and CLIENT KILL disconnects them", async () => {
  for (const port of [reference.port, proxy.port]) {
    const [me, other, listener] = await Promise.all([0, 1, 2].map(() => Client.open(port)));
    scope.defer(() => void [me, other, listener].map((client) => client?.close()));
    const id = async (client: Client, name: string): Promise<number> => {
      await client.ok("CLIENT", "SETNAME", name);
      return Number(await client.ask("CLIENT", "ID"));
    };
    const mine = await id(me!, "me");
    const others = await id(other!, "other");
    const theirs = await id(listener!, "listener");
    await listener!.must("SUBSCRIBE", "channel");
    const names = async (...filter: readonly (string | number)[]): Promise<string[]> =>
      [...(await me!.text("CLIENT", "LIST", ...filter)).matchAll(/ name=(\w+) /g)].map(([, name]) => name!);
    expect(await names("ID", theirs, 99_999, mine)).toEqual(["listener", "me"]);
    expect(await names("TYPE", "PubSub")).toEqual(["listener"]);
    // The order of this list is unspecified.
    expect((await names("TYPE", "normal")).toSorted()).toEqual(["me", "other"]);
    expect(await me!.ask("CLIENT", "KILL", "ID", theirs)).toBe(1);
    await listener!.closed;
    const [, address = ""] = /addr=(\S+)/.exec(await me!.text("CLIENT", "LIST", "ID", others))!;
    await me!.ok("CLIENT", "KILL", address);
    await other!.closed;
    expect(await names()).toEqual(["me"]);
    expect(await me!.ask("CLIENT", "KILL", "ID", mine)).toBe(0);
    expect(await me!.ask("CLIENT", "KILL", "ID", mine, "SKIPME", "no")).toBe(1);
    await me!.closed;
  }
});
