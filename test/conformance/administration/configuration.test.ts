// Compares configuration handling with redis-server: the command line, configuration files, binary values,
// CONFIG SET and CONFIG REWRITE. Both servers start with the same settings and must send the same replies.
import { describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "../../support/client.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { peerProgram } from "../../support/peers.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import {
  type Flags,
  MAIN,
  type Server,
  startSlotmesh,
  startRedis,
  type StartOptions,
} from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const REDIS = peerProgram("redis", "server");
const SLOTMESH_COMMAND = [process.execPath, MAIN, "server"];
const PASSWORD = Buffer.from([0xff, 0xfe, 0x22, 0x00, 0x5c]);
const bytes = (text: string): Buffer => Buffer.from(text, "latin1");

async function both(
  flags: Flags = { "repl-diskless-sync-delay": 0 },
  options: StartOptions = {},
): Promise<Server[]> {
  return [
    await startRedis(scope, flags, options),
    await startSlotmesh(scope, { "cluster-enabled": "no", ...flags }, options),
  ];
}

/** Runs a scenario against both servers, checks that the results are equal, and returns the result. */
async function same<T>(servers: readonly Server[], dialogue: (server: Server) => Promise<T>): Promise<T> {
  const [wanted, got] = [await dialogue(servers[0]!), await dialogue(servers[1]!)];
  expect(got).toEqual(wanted);
  return wanted;
}

const raw = async (client: Client, ...args: Parameters<Client["reply"]>): Promise<string> =>
  (await client.reply(...args)).raw.toString("latin1");

describe("an invalid command line is rejected with Redis's message", () => {
  const last = (output: string): string[] =>
    output
      .trimEnd()
      .split("\n")
      .slice(-2)
      .map((line) => line.replace(/: did you mean .*/, ""));

  test.each([
    [["--hz", "--port", "7000"]],
    [["--port", "7000", "extra"]],
    [['--logfile "a b']],
    [["--save", "", " 1"]],
    [["--replicaof", "host"]],
  ])("%p", (args) => expectSameRefusal(SLOTMESH_COMMAND, args));

  // `slotmesh server` would print its help for these arguments.
  test("--help after a directive, when called as redis-server", () =>
    expectSameRefusal([process.execPath, MAIN, "redis-server"], ["--hz", "20", "--help"]));

  // Redis takes an unknown directive for a module's, and fails later with a message about modules.
  test.each([[["--list-max-ziplist-entries", "1", "2"]], [["-p", "7000"]]])(
    "%p, in other words",
    async (args) => {
      const cwd = tempDir(scope);
      const port = ["--port", String(await freePort()), "--bind", "127.0.0.1"];
      const theirs = await run([REDIS, ...args, ...port], { cwd });
      const ours = await run([...SLOTMESH_COMMAND, ...args, ...port], { cwd });
      expect([theirs.code, ours.code]).toEqual([1, 1]);
      expect(last(ours.output)[1]).toBe("Bad directive or wrong number of arguments");
    },
  );

  async function expectSameRefusal(command: readonly string[], args: readonly string[]): Promise<void> {
    const cwd = tempDir(scope);
    const [theirs, ours] = [await run([REDIS, ...args], { cwd }), await run([...command, ...args], { cwd })];
    expect([ours.code, last(ours.output)]).toEqual([theirs.code, last(theirs.output)]);
    expect(ours.code).toBe(1);
  }
});

test("a configuration file may contain obsolete directives, aliases and binary values", async () => {
  const config = [
    "list-max-ziplist-entries 512", "list-max-ziplist-value 64", "lua-replicate-commands yes", "slave-priority 7",
    "hash-max-ziplist-entries 9", "list-max-ziplist-size -3", "lua-time-limit 99", "min-slaves-max-lag 3",
    'masterauth "\\xff\\x00\\xfe"', "masteruser \u00e9",
  ]; // prettier-ignore
  const names = [
    "slave-priority", "replica-priority", "hash-max-listpack-entries", "hash-max-ziplist-entries", "list-max-ziplist-size",
    "busy-reply-threshold", "min-replicas-max-lag", "masterauth", "masteruser", "list-max-ziplist-entries",
  ]; // prettier-ignore
  await same(await both({}, { config }), async (server) => {
    const client = await server.connect();
    return Promise.all(names.map((name) => raw(client, "CONFIG", "GET", name)));
  });
});

test("include supports glob patterns and nesting, and resolves relative paths as Redis does", async () => {
  const dirs = [tempDir(scope), tempDir(scope)];
  for (const dir of dirs) {
    mkdirSync(join(dir, "sub/conf.d"), { recursive: true });
    writeFileSync(join(dir, "first.inc"), "hz 11\ntimeout 11\ninclude first*.none\n");
    writeFileSync(join(dir, "sub/first.inc"), "hz 12\n");
    writeFileSync(join(dir, "sub/conf.d/b.conf"), "maxmemory-samples 7\nsave 10 10\n");
    writeFileSync(join(dir, "sub/conf.d/a.conf"), "maxmemory-samples 6\ninclude first.inc\n");
  }
  const config = [
    "include first.inc",
    "timeout 22",
    "dir sub",
    'include "conf.d/?.conf"',
    "lfu-decay-time 3",
  ];
  const flags = { "enable-protected-configs": "yes" };
  const servers = [
    await startRedis(scope, flags, { config, dir: dirs[0]! }),
    await startSlotmesh(scope, { "cluster-enabled": "no", ...flags }, { config, dir: dirs[1]! }),
  ];
  const shown = await same(servers, async (server) => {
    const client = await server.connect();
    const names = ["hz", "timeout", "maxmemory-samples", "lfu-decay-time"];
    return Promise.all(names.map((name) => client.ask("CONFIG", "GET", name).then(String)));
  });
  expect(shown).toEqual(["hz,12", "timeout,22", "maxmemory-samples,7", "lfu-decay-time,3"]);
});

test("enable-protected-configs local lets a local client change protected settings", async () => {
  const flags = { "enable-protected-configs": "local" };
  const servers = [
    await startRedis(scope, flags),
    await startSlotmesh(scope, { "cluster-enabled": "no", ...flags }),
  ];
  const answers = await same(servers, async (server) => {
    const client = await server.connect();
    return Promise.all(["x/y", "other.rdb"].map((name) => client.ask("CONFIG", "SET", "dbfilename", name)));
  });
  expect(answers[1]).toBe("OK");
});

test("an error in a configuration on standard input is reported with its line number", async () => {
  const cwd = tempDir(scope);
  const results = await Promise.all(
    [[REDIS], SLOTMESH_COMMAND].map(async (command) => {
      const { code, output } = await run([...command, "--hz", "7", "-"], {
        cwd,
        stdin: "timeout 5\nhz often\n",
      });
      return [code, output.trimEnd().split("\n").slice(-2), /line 2$/m.test(output)];
    }),
  );
  expect(results[1]).toEqual(results[0]);
  expect(results[0]?.[0]).toBe(1);
});

describe("a binary password", () => {
  /**
   * Starts a server whose configuration file sets `requirepass` to `PASSWORD`. Returns a client that has not
   * authenticated yet.
   */
  async function startWithPassword(
    command: readonly string[],
  ): Promise<{ file: string; port: number; client: Client }> {
    const dir = tempDir(scope);
    const file = join(dir, "server.conf");
    writeFileSync(file, bytes('requirepass "\xff\\xfe\\"\\x00\\\\"\nsave ""\n'));
    for (let attempt = 1; ; attempt++) {
      const port = await freePort();
      const flags = ["--port", String(port), "--dir", dir, "--bind", "127.0.0.1"];
      const child = spawn(scope, [...command, file, ...flags], { cwd: dir });
      let client: Client | undefined;
      const opens = async (): Promise<boolean> => {
        if (!child.isRunning) return true;
        client = await Client.open(port);
        scope.defer(() => client?.close());
        return true;
      };
      await eventually(opens, `${command[0]} listens`);
      if (client !== undefined) return { file, port, client };
      if (attempt === 3) throw new Error(child.output);
    }
  }

  test("works in a configuration file, AUTH, CONFIG GET and CONFIG REWRITE", async () => {
    const results = [];
    for (const command of [[REDIS], SLOTMESH_COMMAND]) {
      const { file, client } = await startWithPassword(command);
      results.push([
        await client.ask("PING"),
        await client.ask("AUTH", bytes('\xff\xfe"\0')),
        await client.ask("AUTH", '\u00ff\u00fe"\0\\'),
        await client.ask("AUTH", PASSWORD),
        await raw(client, "CONFIG", "GET", "requirepass"),
        await client.ask("CONFIG", "SET", "masterauth", bytes("\xe9 '\r\n"), "masteruser", "\u00e9"),
        await raw(client, "CONFIG", "GET", "masteruser"),
        await client.ask("CONFIG", "REWRITE"),
        readFileSync(file, "latin1")
          .split("\n")
          .filter((line) => /^(requirepass|master)/.test(line))
          .toSorted(),
        await client.ask("CONFIG", "SET", "requirepass", ""),
        await client.ask("AUTH", PASSWORD),
      ]);
    }
    expect(results[1]).toEqual(results[0]);
    expect(results[0]?.[3]).toBe("OK");
  });

  test("is required and accepted after CONFIG SET requirepass", async () => {
    await same(await both(), async (server) => {
      const client = await server.connect();
      const set = await client.ask("CONFIG", "SET", "requirepass", PASSWORD);
      const unauthenticated = await server.connect();
      return [
        set,
        await unauthenticated.ask("PING"),
        await unauthenticated.ask("HELLO", 2, "AUTH", "default", bytes("\xff")),
        await unauthenticated.ask("AUTH", "default", PASSWORD),
        await unauthenticated.ask("PING"),
      ];
    });
  });

  test.each(
    variants(
      [
        [0, 1],
        [1, 0],
        [1, 1],
      ],
      2,
    ),
  )(
    "works as masterauth (replica %p, master %p; 0 = redis-server, 1 = slotmesh)",
    async (replica, master) => {
      const servers = await both();
      const more = await both();
      const [replicaServer, masterServer] = [servers[replica]!, more[master]!];
      const masterClient = await masterServer.connect();
      await masterClient.ok("CONFIG", "SET", "requirepass", PASSWORD);
      const client = await replicaServer.connect();
      await client.ok("CONFIG", "SET", "masterauth", PASSWORD);
      await client.ok("REPLICAOF", "127.0.0.1", masterServer.port);
      const isUp = async (): Promise<boolean> =>
        (await client.text("INFO", "replication")).includes("master_link_status:up");
      await eventually(isUp, "the link is up");
    },
  );
});

test("a setting that is changed and then changed back has no lasting effect", async () => {
  await same(await both(), async (server) => {
    const client = await server.connect();
    const results: unknown[] = [];
    const set = async (name: string, ...values: string[]): Promise<void> => {
      for (const value of values) results.push(await client.ask("CONFIG", "SET", name, value));
    };
    await set("maxmemory", "1");
    results.push(await client.ask("SET", "k", "v"));
    await set("maxmemory", "0");
    results.push(await client.ask("SET", "k", "v"));
    await set("min-replicas-to-write", "1");
    results.push(await client.ask("SET", "k", "v"));
    await set("min-replicas-to-write", "0");
    results.push(await client.ask("SET", "k", "v"));
    const listener = await server.connect();
    await listener.must("PSUBSCRIBE", "__key*");
    await set("notify-keyspace-events", "KEA", "");
    results.push(await client.ask("SET", "k", "v"));
    await set("notify-keyspace-events", "KAn", "AK"); // CONFIG GET shows the same text for both values, but only "KAn" reports new keys
    results.push(await client.ask("SET", "new", "v"));
    results.push(await listener.read().then(({ raw: bytesRead }) => bytesRead.toString()));
    await set("replica-announce-ip", "10.0.0.9", "");
    await set("replica-announce-port", "7", "0");
    await set("client-output-buffer-limit", "normal 1 0 0", "normal 0 0 0");
    results.push(await client.ask("GET", "k"));
    await set("requirepass", "x", "");
    results.push(await (await server.connect()).ask("GET", "k"));
    await set("timeout", "1000", "0");
    await set("slowlog-log-slower-than", "0", "-1");
    results.push(
      await client.ask("SLOWLOG", "RESET"),
      await client.ask("GET", "k"),
      await client.ask("SLOWLOG", "LEN"),
    );
    await set("replica-read-only", "no", "yes");
    await set("save", "1 1", "");
    results.push(await client.ask("CONFIG", "GET", "save"));
    return results;
  });
});

test("the master set by REPLICAOF appears in CONFIG GET and is saved by CONFIG REWRITE", async () => {
  const servers = await both({}, { config: ["# mine", "slaveof 127.0.0.1 9", "# last"] });
  await same(servers, async (server) => {
    const client = await server.connect();
    const lines = (): string[] =>
      readFileSync(join(server.dir, "server.conf"), "utf8")
        .split("\n")
        .filter((line) => /^#|replicaof|slaveof/.test(line));
    const results: unknown[] = [await client.ask("CONFIG", "GET", "replicaof")];
    for (const [host, port] of [
      ["127.0.0.1", "7"],
      ["127.0.0.1", "7"],
      ["no", "one"],
      ["localhost", "8"],
    ] as const) {
      results.push(await client.ask("REPLICAOF", host, port), await client.ask("CONFIG", "GET", "slaveof"));
      results.push(await client.ask("CONFIG", "REWRITE"), lines());
    }
    return results;
  });
});

test("the error for an unknown directive repeats its name byte for byte", async () => {
  await same(await both(), async (server) => {
    const client = await server.connect();
    return [
      await raw(client, "CONFIG", "SET", bytes("n\xffpe"), "1"),
      await raw(client, "CONFIG", "GET", bytes("\xff*")),
    ];
  });
});

test.each(variants(["SIGHUP", "SIGALRM", "SIGPIPE", "SIGCONT", "SIGWINCH"] as const, 0, 2))(
  "%s stops neither server",
  async (signal) => {
    await same(await both(), async (server) => {
      const client = await server.connect();
      for (let i = 0; i < 3; i++) server.child.kill(signal);
      // The signals have been delivered once /proc shows no pending signals for the process.
      const isDelivered = (): boolean =>
        /^ShdPnd:\s*0+$/m.test(readFileSync(`/proc/${server.child.pid}/status`, "utf8"));
      await eventually(isDelivered, "the signal was delivered");
      return [
        await client.ask("SET", "k", "v"),
        await (await server.connect()).ask("GET", "k"),
        server.child.isRunning,
      ];
    });
  },
);
