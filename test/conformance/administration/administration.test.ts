// Multi-step scenarios for administrative commands (CLIENT, MONITOR, SLOWLOG, CONFIG, LATENCY). Each scenario
// runs against redis-server and against slotmesh, and the results must be equal.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { Client } from "../../support/client.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { type Argument, encodeRequest } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";
import { useServerPair } from "../harness/server-pair.ts";

const pair = useServerPair("alone");
const scope = fileScope();

/** Masks the text that differs between any two servers: addresses, timestamps and client IDs. */
const mask = (text: string): string =>
  text
    .replace(/127\.0\.0\.1:\d+/g, "<address>")
    .replace(/\d{10}\.\d{6}/g, "<time>")
    .replace(/\bid=\d+/g, "id=<n>");

async function same(dialogue: (server: Server) => Promise<unknown>): Promise<void> {
  const { theirs, ours } = pair.servers;
  const [wanted, got] = [await dialogue(theirs), await dialogue(ours)];
  expect(got).toEqual(wanted);
}

/**
 * Sends the requests in one write, followed by a marker PING. Returns everything received up to the marker's
 * reply, masked.
 */
async function send(client: Client, ...requests: readonly (readonly Argument[])[]): Promise<string> {
  const before = client.received.length;
  client.write(
    Buffer.concat([...requests, ["PING", "the end"]].map((request) => encodeRequest([...request]))),
  );
  await eventually(() => client.received.includes("the end", before), "the last reply");
  return mask(client.received.subarray(before).toString("latin1"));
}

test("after the reply to QUIT, the client is not in CLIENT LIST even if it keeps its socket open", () =>
  same(async (server) => {
    const socket = connect({ port: server.port, host: "127.0.0.1", allowHalfOpen: true });
    scope.defer(() => void socket.destroy());
    let received = "";
    socket.on("data", (chunk) => (received += Buffer.from(chunk).toString("latin1")));
    socket.write("CLIENT ID\r\nQUIT\r\n");
    await eventually(() => received.endsWith("+OK\r\n"), "the last reply");
    const other = await server.connect();
    return other.ask("CLIENT", "LIST", "ID", received.slice(1, received.indexOf("\r")));
  }));

test.each([2, 3])("DEBUG PROTOCOL returns every reply type in RESP%i", (protocol) =>
  same(async (server) => {
    const client = await server.connect();
    await client.must("HELLO", protocol);
    const types = "string INTEGER double bignum null array set map attrib push verbatim true false nope";
    return send(client, ...types.split(" ").map((type) => ["DEBUG", "PROTOCOL", type]));
  }),
);

test("CLIENT REPLY OFF and SKIP suppress replies", () =>
  same(async (server) => {
    const client = await server.connect();
    return send(
      client,
      ["CLIENT", "REPLY", "SKIP"],
      ["ECHO", "a"],
      ["ECHO", "b"],
      ["CLIENT", "REPLY", "OFF"],
      ["ECHO", "c"],
      ["NOSUCH"],
      ["GET"],
      ["CLIENT", "REPLY", "SKIP"],
      ["ECHO", "d"],
      ["CLIENT", "REPLY", "ON"],
      ["ECHO", "e"],
      ["CLIENT", "REPLY", "SKIP"],
      ["CLIENT", "REPLY", "ON"],
      ["SET", "k", "v"],
    );
  }));

test("a client that kills itself receives the reply to CLIENT KILL and no later replies", () =>
  same(async (server) => {
    const client = await server.connect();
    const id = String(await client.ask("CLIENT", "ID"));
    const before = client.received.length;
    client.write(
      Buffer.concat(
        [
          ["ECHO", "1"],
          ["CLIENT", "KILL", "ID", id, "SKIPME", "no"],
          ["ECHO", "2"],
        ].map(encodeRequest),
      ),
    );
    return (await client.untilClosed()).subarray(before).toString();
  }));

test("CLIENT KILL selects clients by ID, address and type, and skips the caller", () =>
  same(async (server) => {
    const killer = await server.connect();
    const results: unknown[] = [];
    for (const by of ["ID", "ADDR", "old"] as const) {
      const victim = await server.connect();
      const line = String(await victim.ask("CLIENT", "INFO"));
      const id = /id=(\d+)/.exec(line)?.[1] ?? "";
      const address = / addr=(\S+)/.exec(line)?.[1] ?? "";
      const filter =
        by === "ID" ? ["ID", id] : by === "ADDR" ? ["TYPE", "normal", "ADDR", address] : [address];
      results.push(await killer.ask("CLIENT", "KILL", ...filter));
      await victim.untilClosed();
    }
    results.push(await killer.ask("CLIENT", "KILL", "TYPE", "normal", "LADDR", "127.0.0.1:1"));
    results.push(await killer.ask("PING"));
    return results;
  }));

test("CLIENT INFO and CLIENT LIST have the same fields as in Redis, in the same order", () =>
  same(async (server) => {
    const client = await server.connect({ protocol: 3 });
    await client.ok("CLIENT", "SETNAME", "me");
    await client.ok("CLIENT", "NO-EVICT", "ON");
    await client.ok("SELECT", "3");
    const own = String(await client.ask("CLIENT", "INFO"));
    const listed = String(await client.ask("CLIENT", "LIST", "ID", /id=(\d+)/.exec(own)?.[1] ?? ""));
    const known = /name=|flags=|db=|cmd=|user=|redir=|resp=|multi=|sub=/;
    return [own, listed].map((line) =>
      line.split(" ").map((field) => (known.test(field) ? field : (field.split("=")[0] ?? ""))),
    );
  }));

test("CLIENT LIST shows the last command even if it was rejected, queued or unknown", () =>
  same(async (server) => {
    const [client, other] = [await server.connect(), await server.connect()];
    const id = String(await client.ask("CLIENT", "ID"));
    const results: (string | undefined)[] = [];
    for (const line of ["NOSUCH", "GET", "CLIENT NOSUCH", "CLIENT", "MULTI", "SET a b", "NOSUCH", "EXEC"]) {
      void (await client.ask(...line.split(" ")));
      results.push(/ cmd=(\S+)/.exec(await other.text("CLIENT", "LIST", "ID", id))?.[1]);
    }
    return results;
  }));

test("CLIENT PAUSE WRITE delays writes until CLIENT UNPAUSE, and allows reads", () =>
  same(async (server) => {
    const [pauser, other] = [await server.connect(), await server.connect()];
    await pauser.ok("SET", "paused", "before");
    await pauser.ok("CLIENT", "PAUSE", "60000", "WRITE");
    other.write(
      Buffer.concat(
        [
          ["GET", "paused"],
          ["SET", "paused", "after"],
          ["GET", "paused"],
        ].map(encodeRequest),
      ),
    );
    const first = (await other.read()).raw.toString();
    const meanwhile = await pauser.ask("GET", "paused");
    await pauser.ok("CLIENT", "UNPAUSE");
    const rest = [(await other.read()).raw.toString(), (await other.read()).raw.toString()];
    return [first, meanwhile, ...rest];
  }));

test.each([
  [["DEL", "{t}old", "{t}new"]],
  [["UNLINK", "{t}old", "{t}new"]],
  [["GETDEL", "{t}old"]],
  [["SORT", "{t}none", "STORE", "{t}old"]],
  [["SUNIONSTORE", "{t}old", "{t}none"]],
  [["RESTORE", "{t}old", "1", "$DUMP", "REPLACE", "ABSTTL"]],
])("%p removes an expired key whose deletion CLIENT PAUSE WRITE has deferred", (command) =>
  same(async (server) => {
    const client = await server.connect();
    await client.ok("SET", "{t}new", "v");
    const { value } = await client.reply("DUMP", "{t}new");
    const payload = value.kind === "bulk" ? value.bytes : "";
    const results = await send(
      client,
      ["MULTI"],
      ["CLIENT", "PAUSE", "60000", "WRITE"],
      ["SET", "{t}old", "v", "PXAT", "1"],
      ["EXISTS", "{t}old"],
      command.map((word) => (word === "$DUMP" ? payload : word)),
      ["DBSIZE"],
      ["EXEC"],
      ["CLIENT", "UNPAUSE"],
    );
    return [results, await client.ask("DBSIZE")];
  }),
);

test("CLIENT PAUSE ALL ends after its timeout", () =>
  same(async (server) => {
    const client = await server.connect();
    const since = performance.now(); // read the clock first: the reply to CLIENT PAUSE may be read late
    await client.ok("CLIENT", "PAUSE", "50");
    await client.must("PING");
    return performance.now() - since >= 40;
  }));

test("MONITOR shows executed commands, but no passwords and no admin commands", () =>
  same(async (server) => {
    const [monitor, client] = [await server.connect(), await server.connect()];
    await monitor.ok("MONITOR");
    await send(
      client,
      ["AUTH", "hidden"],
      ["SET", 'a"b\\\x80\n\t', "v"],
      ["CONFIG", "GET", "hz"],
      ["SELECT", "3"],
      ["GET", "x"],
      ["NOSUCH"],
      ["GET"],
      ["HELLO", "3", "AUTH", "default", "hidden"],
      ["CLIENT", "ID"],
    );
    await eventually(() => monitor.received.includes("the end"), "the last line");
    return mask(monitor.received.toString("latin1"));
  }));

test("the slow log truncates long requests and redacts passwords", () =>
  same(async (server) => {
    const client = await server.connect();
    await client.ok("CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "6");
    await client.ok("SLOWLOG", "RESET");
    await client.must("EXISTS", ...Array.from({ length: 40 }, (_, i) => `k${i}`));
    await client.ok("SET", "k", "x".repeat(200));
    expect(await client.ask("AUTH", "hidden")).toStartWith("-ERR AUTH");
    await client.ok("CONFIG", "SET", "masterauth", "hidden", "hz", "10");
    await client.ok("CLIENT", "SETNAME", "me");
    await client.must("GET", "k");
    const entries = await client.ask("SLOWLOG", "GET", "10");
    await client.ok("CONFIG", "SET", "slowlog-log-slower-than", "10000", "masterauth", "");
    if (!Array.isArray(entries)) throw new Error("SLOWLOG GET did not return an array");
    return entries.map((entry: unknown[]) => [entry[3], mask(String(entry[4])), entry[5]]);
  }));

test("a blocked command is added to the slow log when it is served or times out", () =>
  same(async (server) => {
    const [client, waiter] = [await server.connect(), await server.connect()];
    const id = String(await waiter.ask("CLIENT", "ID"));
    await client.ok("CONFIG", "SET", "slowlog-log-slower-than", "0");
    const served = waiter.ask("BLPOP", "queue", "another", "0");
    const isBlocked = async (): Promise<boolean> =>
      / flags=b/.test(await client.text("CLIENT", "LIST", "ID", id));
    await eventually(isBlocked, "the client is blocked");
    await client.ok("SLOWLOG", "RESET");
    await client.must("RPUSH", "queue", "1");
    await served;
    await waiter.must("BLPOP", "queue", "0.01");
    const entries = await client.ask("SLOWLOG", "GET", "10");
    await client.ok("CONFIG", "SET", "slowlog-log-slower-than", "10000");
    if (!Array.isArray(entries)) throw new Error("SLOWLOG GET did not return an array");
    return entries.map((entry: unknown[]) => entry[3]);
  }));

test("a blocked command counts in tot-cmds when it has replied", () =>
  same(async (server) => {
    const [client, waiter] = [await server.connect(), await server.connect()];
    const id = String(await waiter.ask("CLIENT", "ID"));
    const line = (): Promise<string> => client.text("CLIENT", "LIST", "ID", id);
    const served = waiter.ask("BLPOP", "queue", "0");
    await eventually(async () => / flags=b/.test(await line()), "the client is blocked");
    const blocked = await line();
    await client.must("RPUSH", "queue", "1");
    await served;
    return [blocked, await line()].map((text) => /tot-cmds=\d+/.exec(text)![0]);
  }));

test("setting requirepass affects new connections, but not existing connections", () =>
  same(async (server) => {
    const old = await server.connect();
    await old.ok("CONFIG", "SET", "requirepass", "sesame");
    const fresh = await server.connect();
    const results = [
      await fresh.ask("PING"),
      await fresh.ask("HELLO", "3"),
      await fresh.ask("HELLO", "3", "SETNAME", "kept", "AUTH", "default", "wrong"),
      await fresh.ask("AUTH", "nobody", "sesame"),
      await fresh.ask("AUTH", "sesame"),
      await fresh.ask("CLIENT", "GETNAME"),
      await fresh.ask("RESET"),
      await fresh.ask("GET", "k"),
      await old.ask("PING"),
      await old.ask("CONFIG", "SET", "requirepass", ""),
      await fresh.ask("PING"),
    ];
    return results;
  }));

test("CONFIG REWRITE updates existing lines in place and writes the same new lines as Redis", async () => {
  const lines = ["# mine", "maxclients 100", "", "slave-priority 7", "# last"];
  const found: string[][] = [];
  for (const start of [startRedis, startSubject]) {
    const server = await start(scope, { "cluster-enabled": "no" }, { config: lines });
    const client = await server.connect();
    await client.ok("CONFIG", "SET", "maxclients", "200", "masterauth", 'a "b"', "repl-timeout", "61");
    await client.ok("CONFIG", "REWRITE");
    const file = String((await client.ask("INFO", "server")) ?? "").match(/config_file:(.*)\r/)?.[1] ?? "";
    const written = readFileSync(join(server.dir, file.split("/").at(-1) ?? ""), "utf8").split("\n");
    expect(written.slice(0, 5)).toEqual(["# mine", "maxclients 200", "", "replica-priority 7", "# last"]);
    found.push(written.filter((line) => /^(masterauth|repl-timeout)/.test(line)).toSorted());
    await server.stop();
  }
  expect(found[1]).toEqual(found[0]!);
  expect(found[0]).toEqual(['masterauth "a \\"b\\""', "repl-timeout 61"]);
});

test("LATENCY HISTOGRAM lists the commands that were called, with a separate entry per subcommand", () =>
  same(async (server) => {
    const client = await server.connect({ protocol: 3 });
    await client.ok("CONFIG", "RESETSTAT");
    await client.mustAll(Array.from({ length: 20 }, () => ["GET", "k"]));
    await client.must("CLIENT", "ID");
    const results = await client.ask(
      "LATENCY",
      "HISTOGRAM",
      "client",
      "GET",
      "nosuch",
      "SET",
      "config|resetstat",
    );
    // Durations depend on the machine, so compare only the command names and call counts.
    const text = JSON.stringify(results);
    const calls = [...text.matchAll(/"([a-z|]+)"[,:][[{]+"calls"[,:](\d+)/g)].map(
      ([, name, count]) => `${name} ${count}`,
    );
    expect(calls.length).toBeGreaterThan(1);
    return calls.toSorted();
  }));

test("CLIENT UNBLOCK unblocks WAIT, either like a timeout or with an error", () =>
  same(async (server) => {
    const [other, waiting] = [await server.connect(), await server.connect()];
    const id = String(await waiting.ask("CLIENT", "ID"));
    const results: unknown[] = [];
    for (const how of [[], ["TIMEOUT"], ["ERROR"]]) {
      waiting.write(encodeRequest(["WAIT", "3", "0"]));
      let unblocked: unknown = 0;
      const tryUnblock = async (): Promise<boolean> => {
        unblocked = await other.ask("CLIENT", "UNBLOCK", id, ...how);
        return unblocked === 1;
      };
      await eventually(tryUnblock, "the client is blocked");
      results.push(unblocked, (await waiting.read()).raw.toString());
    }
    results.push(await other.ask("CLIENT", "UNBLOCK", id), await waiting.ask("PING"));
    return results;
  }));
