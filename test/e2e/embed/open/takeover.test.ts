// Tests what the other processes notice when the serving process of openServer ends.
import { describe, expect, test } from "bun:test";
import { connect } from "node:net";
import { Redis } from "ioredis";
import { openServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { eventually } from "../../../support/eventually.ts";
import { commandOf, RUNTIMES } from "../../../support/install/runtimes.ts";
import { freePort } from "../../../support/ports.ts";
import { run } from "../../../support/process.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { ROOT } from "../../../support/servers.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newOptions = async () => ({ dir: tempDir(scope), port: await freePort() });
const ABRUPT_ENDS = { bun: "process.exit(3)", deno: "Deno.exit()", node: "throw new Error('a bug')" };
const counts = (length: number) => Array.from({ length }, (_, i) => i + 1);

test("short programs that run together get no error, and each command runs once", async () => {
  const options = await newOptions();
  const script = `${tempDir(scope)}/job.mjs`;
  await Bun.write(
    script,
    `import { openServer } from "${ROOT}dist/index.js";
    const server = await openServer(${JSON.stringify(options)});
    for (let i = 0; i < 50; i++) await server.command("INCR", "n");`,
  );
  const [laneCount, jobCount] = [repetitions(3, 4), repetitions(1, 3)];
  const runJobs = async (lane: number) => {
    for (const job of counts(jobCount))
      expect(await run(commandOf(RUNTIMES[(lane + job) % 3]!, script))).toMatchObject({
        code: 0,
        output: "",
      });
  };
  await Promise.all(counts(laneCount).map(runJobs));
  await using server = await openServer(options);
  expect(await server.command("GET", "n")).toBe(String(50 * laneCount * jobCount));
});

// processes.test.ts has a takeover under each runtime.
describe.each(variants(RUNTIMES, 2))("under %s", (runtime) => {
  test("a pipeline, a blocked call and ioredis continue through each orderly end", async () => {
    const options = await newOptions();
    const ends = [
      (owner: Opener) => owner.finish(),
      (owner: Opener) => owner.evaluate(`void setTimeout(() => { ${ABRUPT_ENDS[runtime]} })`),
      (owner: Opener) => owner.evaluate("server.close()"),
    ];
    // Two calls are always in flight.
    const count = `void (globalThis.counting = Promise.all([1, 2].map(async () => {
      while (!globalThis.isDone) (globalThis.replies ??= []).push(await server.command("INCR", "n"));
    })))`;
    let owner = new Opener(scope, options, runtime);
    for (const end of ends) {
      await owner.command("FLUSHALL");
      const client = new Redis(await owner.url, { retryStrategy: () => 10, maxRetriesPerRequest: null });
      client.on("error", () => {});
      scope.defer(() => client.disconnect());
      const other = new Opener(scope, options, runtime);
      await other.evaluate('void (globalThis.popped = server.command("BLPOP", "list", 0))');
      await eventually(async () => (await client.info()).includes("blocked_clients:1"));
      await other.evaluate(count);
      const replies: number[] = [];
      const state = { isDone: false };
      const counting = (async () => {
        while (!state.isDone) replies.push(await client.incr("m"));
      })();

      await end(owner);
      await eventually(async () => (await other.servingPid()) === other.child.pid);
      state.isDone = true;
      await counting;
      expect(replies).toEqual(counts(replies.length));
      await client.rpush("list", "item");
      client.disconnect();
      expect(await other.evaluate("popped")).toEqual(["list", "item"]);
      const own = (await other.evaluate(
        "(globalThis.isDone = true, counting.then(() => replies))",
      )) as number[];
      expect(own).toEqual(counts(own.length));
      await owner.child.stop();
      owner = other;
    }
    await owner.finish();
  });

  test("a process that was busy during the end sends its calls to the next server", async () => {
    const options = await newOptions();
    const owner = new Opener(scope, options, runtime);
    await owner.url;
    const busy = new Opener(scope, options, runtime);
    await busy.command("PING");
    const block = `console.log("blocked");
      while (process.getBuiltinModule("node:fs").existsSync("/proc/${owner.child.pid}"));`;
    const replies = busy.evaluate(
      `(() => { ${block} return Promise.all([1, 2, 3].map(() => server.command("INCR", "n"))) })()`,
    );
    await busy.child.waitForOutput("blocked");
    await owner.finish();
    expect(await replies).toEqual([1, 2, 3]);
    await busy.finish();
  });
});

describe("an orderly end waits for a sequence of ioredis", () => {
  /** Ends the serving process while `step` repeats, and returns the number of steps and the final counter. */
  async function repeatThroughEnd(step: (client: Redis) => Promise<void>, clientCount: number) {
    const options = await newOptions();
    const owner = new Opener(scope, options);
    const url = await owner.url;
    const next = new Opener(scope, options);
    await next.url;
    const state = { steps: 0, isDone: false };
    const running = counts(clientCount).map(async () => {
      const client = new Redis(url, { retryStrategy: () => 10, maxRetriesPerRequest: null });
      scope.defer(() => client.disconnect());
      client.on("error", () => {});
      for (; !state.isDone; state.steps++) await step(client);
      client.disconnect();
    });
    await eventually(() => state.steps > clientCount);
    await owner.finish();
    await eventually(async () => (await next.servingPid()) === next.child.pid);
    state.isDone = true;
    await Promise.all(running);
    const counter = Number(await next.command("GET", "n"));
    await next.finish();
    return { steps: state.steps, counter, log: await Bun.file(`${options.dir}/node.log`).text() };
  }

  test("WATCH loses no update", async () => {
    const { steps, counter, log } = await repeatThroughEnd(async (client) => {
      for (let replies = null; replies === null;) {
        await client.watch("n");
        const value = Number(await client.get("n"));
        replies = await client
          .multi()
          .set("n", value + 1)
          .exec();
      }
    }, 4);
    expect(counter).toBe(steps);
    expect(log).not.toContain("Stopping although");
  });

  test("a client that has finished cannot begin another WATCH", async () => {
    const options = await newOptions();
    const owner = new Opener(scope, options);
    const url = await owner.url;
    const client = new Redis(url, { retryStrategy: () => null }).on("error", () => {});
    await client.watch("n");
    const exited = owner.finish();
    // The server reads both commands at once, so it never sees the client between two sequences.
    const renew = () => client.pipeline().unwatch().watch("n").exec();
    await eventually(async () => (await renew())!.some(([error]) => error !== null));
    await exited;
    expect(await Bun.file(`${options.dir}/node.log`).text()).not.toContain("watch keys");
  });

  test("a large pipeline is not cut", async () => {
    const requests = counts(10_000).map(() => ["incr", "n"]);
    const errors: unknown[] = [];
    const { steps, counter, log } = await repeatThroughEnd(async (client) => {
      errors.push(...(await client.pipeline(requests).exec())!.flatMap(([error]) => error ?? []));
    }, 1);
    expect([errors.length, counter]).toEqual([0, steps * requests.length]);
    expect(log).not.toContain("Stopping although");
  });
});

describe("after an orderly end with a subscriber", () => {
  /** Publishes on the next server while `meanwhile` runs. Returns the number of receivers and the log. */
  async function publishAfterEnd(meanwhile: (client: Redis) => Promise<unknown>) {
    const options = await newOptions();
    const owner = new Opener(scope, options);
    const url = await owner.url;
    await new Redis(url, { retryStrategy: () => null }).on("error", () => {}).subscribe("news");
    const next = new Opener(scope, options);
    await next.url;
    await owner.finish();
    const client = new Redis(url, { retryStrategy: () => 10, maxRetriesPerRequest: null });
    scope.defer(() => client.disconnect());
    client.on("error", () => {});
    const [receivers] = await Promise.all([next.command("PUBLISH", "news", "hello"), meanwhile(client)]);
    client.disconnect();
    await next.finish();
    return { receivers, log: await Bun.file(`${options.dir}/node.log`).text() };
  }

  test("a publisher that reconnects first waits for it", async () => {
    const subscribeLate = async (client: Redis) => {
      await eventually(async () => String(await client.client("LIST")).includes("cmd=publish"));
      await client.subscribe("news");
    };
    // The server waits only for a second, so a stall of this process needs another attempt.
    const { log } = await eventually(async () => {
      const result = await publishAfterEnd(subscribeLate);
      return result.receivers === 1 && result;
    });
    expect(log).not.toMatch(/subscriptions are back|without releasing the lock/);
  });

  test("it is notified of a key that expired between the servers", async () => {
    const channel = "__keyevent@0__:expired";
    // As above, a stall of this process needs another attempt.
    await eventually(async () => {
      const options = { ...(await newOptions()), config: { "notify-keyspace-events": "Ex" } };
      const owner = new Opener(scope, options);
      const client = new Redis(await owner.url, { retryStrategy: () => 10, maxRetriesPerRequest: null });
      scope.defer(() => client.disconnect());
      const keys: string[] = [];
      client.on("error", () => {}).on("message", (_, key) => keys.push(key));
      await client.subscribe(channel);
      const frozen = new Opener(scope, options);
      await frozen.url;
      frozen.child.kill("SIGSTOP");
      await owner.command("SET", "due", 1, "PX", 500);
      const dueAtMs = Date.now() + 500;
      await owner.finish();
      await eventually(() => Date.now() > dueAtMs);
      frozen.child.kill("SIGCONT");
      await eventually(async () => (await frozen.command("DBSIZE")) === 0);
      await client.ping();
      client.disconnect();
      await frozen.finish();
      return keys.includes("due");
    });
  });

  test("a second end waits for the transactions that the pause has postponed", async () => {
    const options = await newOptions();
    const owner = new Opener(scope, options);
    const url = await owner.url;
    await new Redis(url, { retryStrategy: () => null }).on("error", () => {}).subscribe("news");
    const next = new Opener(scope, options);
    await next.url;
    await owner.finish();
    await next.command("PING");
    const client = new Redis(url, { retryStrategy: () => null }).on("error", () => {});
    await client.watch("n");
    const replies = client.multi().incr("n").exec();
    await next.finish();
    expect(await replies).toEqual([[null, 1]]);
  });

  test("writes continue if it has left, and the log reports that", async () => {
    const { receivers, log } = await publishAfterEnd((client) => client.ping());
    expect(receivers).toBe(0);
    expect(log).toContain("Only 0 of the previous server's 1 subscriptions are back");
  });
});

test("the log names a client whose WATCH outlasts an orderly end", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  const client = new Redis(await owner.url, { retryStrategy: () => null }).on("error", () => {});
  await client.watch("n");
  await owner.command("SET", "n", 1);
  const { localPort } = client.stream;
  await owner.finish();
  expect(await Bun.file(`${options.dir}/node.log`).text()).toContain(
    `watch keys (client ports: ${localPort})`,
  );
});

test("the log names a client that has not read its replies at an orderly end", async () => {
  const options = await newOptions();
  // The server waits only for recently active clients, so a stall of this process needs another attempt.
  await eventually(async () => {
    const owner = new Opener(scope, options, "bun");
    const { password } = new URL(await owner.url);
    const socket = connect({ port: options.port, host: "127.0.0.1", allowHalfOpen: true }).on(
      "error",
      () => {},
    );
    scope.defer(() => void socket.destroy());
    socket.pause().write(`AUTH ${password}\r\nINCR port\r\n`);
    await eventually(async () => (await owner.command("DEL", "port")) === 1);
    const { localPort } = socket;
    await owner.finish();
    const log = await Bun.file(`${options.dir}/node.log`).text();
    return log.includes(`may not have read their last replies (client ports: ${localPort})`);
  });
});

test("settings and users last until the last process has closed the directory", async () => {
  const options = {
    ...(await newOptions()),
    config: { maxmemory: "20mb", "maxmemory-policy": "allkeys-lru" },
  };
  const first = new Opener(scope, options);
  const settings = [
    "maxmemory",
    "200mb",
    "appendfsync",
    "everysec",
    "client-output-buffer-limit",
    "normal 9mb 0 0",
  ];
  await first.command("CONFIG", "SET", ...settings);
  await first.command("CONFIG", "SET", "client-output-buffer-limit", "pubsub 7mb 0 0");
  await first.command("ACL", "SETUSER", "reader", "on", ">secret", "~é*", "+get");
  await first.command("EVAL", "for i = 1, 300 do redis.call('SETRANGE', i, 100000, 'x') end", 0);
  const digest = await first.command("SCRIPT", "LOAD", "return 'é'");
  const stateOf = async (opener: Opener) => ({
    keys: await opener.command("DBSIZE"),
    config: await opener.command("CONFIG", "GET", "maxmemory", "appendfsync", "client-output-buffer-limit"),
    users: await opener.command("ACL", "LIST"),
  });
  const state = await stateOf(first);
  expect(state.keys).toBe(300);

  // The frozen process has the directory open, but a new process takes over.
  const frozen = new Opener(scope, options);
  await frozen.url;
  frozen.child.kill("SIGSTOP");
  await first.finish();
  const second = new Opener(scope, options);
  expect(await stateOf(second)).toEqual(state);
  expect(await second.command("EVALSHA", String(digest), 0)).toBe("é");

  await second.command("ACL", "DELUSER", "reader");
  await second.child.stop("SIGKILL");
  frozen.child.kill("SIGCONT");
  expect(await stateOf(frozen)).toEqual({ ...state, users: [expect.stringMatching(/^user default /)] });
  expect(first.child.output + second.child.output + frozen.child.output).not.toContain("slotmesh:");

  await frozen.child.stop("SIGKILL");
  const fresh = new Opener(scope, options);
  expect(await fresh.command("CONFIG", "GET", "appendfsync")).toEqual(["appendfsync", "always"]);
  await fresh.finish();
});

test("a blocked XREAD or TS.READ gets an entry that reaches the next server first", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  await owner.command("XADD", "old", "1-1", "field", "value");
  await owner.command("TS.ADD", "old series", 10, 1);
  const frozen = new Opener(scope, options);
  await frozen.evaluate(
    'void (globalThis.read = server.command("XREAD", "BLOCK", 0, "STREAMS", "old", "new", "$", "$"))',
  );
  await frozen.evaluate(
    'void (globalThis.reads = ["old series", "new series"].map((key) => server.command("TS.READ", key, "$", "BLOCK", 0, 1)))',
  );
  await eventually(async () => String(await owner.command("INFO")).includes("blocked_clients:3"));
  frozen.child.kill("SIGSTOP");
  await owner.finish();
  await using next = await openServer(options);
  await next.command("XADD", "new", "2-1", "field", "value");
  await next.command("TS.ADD", "old series", 11, 2);
  await next.command("TS.ADD", "new series", 0, 3);
  frozen.child.kill("SIGCONT");
  expect(await frozen.evaluate("read")).toEqual([["new", [["2-1", ["field", "value"]]]]]);
  expect(await frozen.evaluate("Promise.all(reads)")).toEqual([[[11, "2"]], [[0, "3"]]]);
  await frozen.finish();
});

test("a port that is now in use, or a script beyond a lowered limit, does not prevent the takeover", async () => {
  const [options, port] = [await newOptions(), await freePort()];
  const owner = new Opener(scope, options);
  await owner.command("SCRIPT", "LOAD", `return '${"x".repeat(5000)}'`);
  await owner.command("CONFIG", "SET", "lua-load-limit", 1000, "metrics-port", port);
  const waiting = new Opener(scope, options);
  await waiting.url;
  waiting.child.kill("SIGSTOP");
  await owner.finish();
  using _ = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
  waiting.child.kill("SIGCONT");
  await waiting.child.waitForOutput("of CONFIG SET were reverted");
  expect(await waiting.command("CONFIG", "GET", "lua-load-limit")).toEqual(["lua-load-limit", "1000"]);
  await waiting.finish();
});
