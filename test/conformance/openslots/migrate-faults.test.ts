// Tests MIGRATE against a fake target that misbehaves: it returns errors, replies only in part, never
// replies, or closes the connection during or between requests. The client's reply, the keys left on the
// source and the number of attempts must match those of redis-server with the same target.
import { beforeAll, expect, test } from "bun:test";
import type { Socket } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Responder, FakeTarget, HANG_UP } from "../../support/migration/fake-target.ts";
import { encodeRequest, printable } from "../../support/resp.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();
let sources: readonly Client[] = [];

beforeAll(async () => {
  const flags = { "cluster-enabled": "no" };
  const servers = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  sources = await Promise.all(servers.map((server) => server.connect()));
}, 60_000);

interface Scenario {
  readonly responder: Responder;
  /**
   * Arguments of each MIGRATE request. `$P` stands for the target's port. `$KEYS` stands for all key names:
   * 1, 2, 3 and so on.
   */
  readonly requests: readonly string[];
  /** Number of keys. Default: 5. With hundreds of keys, the source sends them in more than one write. */
  readonly keyCount?: number;
  /** Called when the target accepts a connection. */
  readonly onConnect?: (socket: Socket) => void;
  /** Called between two MIGRATE requests. */
  between?(target: FakeTarget): void;
  /**
   * Normally the test also compares the connections and requests that the target received. "vary" turns this
   * comparison off.
   *
   * MIGRATE caches its connection to the target and retries after a socket error. slotmesh may notice that
   * the cached connection is closed before sending on it. That does not count as a failed attempt, so
   * slotmesh opens one more connection than redis-server.
   */
  readonly tries?: "vary";
}

const ALL = "127.0.0.1 $P '' 0 5000 KEYS 1 2 3 4 5";
/**
 * Arguments of a MIGRATE with a short timeout. The fake target runs in the test process, so the test process
 * must not stall for that long.
 */
const SHORT_TIMEOUT = "127.0.0.1 $P '' 0 400 KEYS 1 2 3 4 5";
const MANY = "127.0.0.1 $P '' 0 5000 KEYS $KEYS";
/**
 * Time to wait for the reply to MIGRATE. On a busy machine MIGRATE may make three attempts of five seconds
 * each.
 */
const REPLY_MS = 25_000;
const rejectAsFull = (socket: Socket): void => void socket.end("-ERR max number of clients reached\r\n");
const ok: Responder = () => "+OK\r\n";

/** Returns a responder that replies +OK to every request except those in `exceptions`. */
function okExcept(exceptions: Readonly<Record<string, string | typeof HANG_UP | undefined>>): Responder {
  return (request) => (Object.hasOwn(exceptions, request) ? exceptions[request] : "+OK\r\n");
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "the target accepts all keys": { responder: ok, requests: [ALL] },
  "the connection is reused, and SELECT is sent when the database changes": {
    responder: ok,
    requests: [
      "127.0.0.1 $P 1 0 1000",
      "127.0.0.1 $P 2 0 1000",
      "127.0.0.1 $P 3 1 1000",
      "127.0.0.1 $P 4 1 1000 AUTH x",
    ],
  },
  "SELECT is sent again after an error": {
    responder: okExcept({ "RESTORE 2": "-OOM no\r\n" }),
    requests: ["127.0.0.1 $P 1 0 1000", "127.0.0.1 $P 2 0 1000", "127.0.0.1 $P 3 0 1000"],
  },
  "the target rejects one key": {
    responder: okExcept({ "RESTORE 3": "-BUSYKEY taken\r\n" }),
    requests: [ALL, ALL],
  },
  "the target rejects two keys": {
    responder: okExcept({ "RESTORE 2": "-FIRST one\r\n", "RESTORE 4": "-SECOND one\r\n" }),
    requests: [ALL],
  },
  "the target rejects the first and the last key": {
    responder: okExcept({ "RESTORE 1": "-ERR first\r\n", "RESTORE 5": "-ERR last\r\n" }),
    requests: [ALL],
  },
  "the target rejects AUTH": {
    responder: okExcept({ "AUTH x": "-WRONGPASS\r\n" }),
    requests: [`${ALL.replace("KEYS", "AUTH x KEYS")}`],
  },
  "the target rejects AUTH, SELECT and a key": {
    responder: okExcept({ "AUTH x": "-A\r\n", "SELECT 0": "-S\r\n", "RESTORE 1": "-R\r\n" }),
    requests: [`${ALL.replace("KEYS", "AUTH x KEYS")}`],
  },
  "the target rejects SELECT": {
    responder: okExcept({ "SELECT 0": "-ERR no such\r\n" }),
    requests: [ALL, ALL],
  },
  "the target replies with an empty error": {
    responder: okExcept({ "RESTORE 2": "-\r\n" }),
    requests: [ALL],
  },
  "the target ends its replies with LF instead of CRLF": { responder: () => "+OK\n", requests: [ALL] },
  "the target replies with integers instead of +OK": { responder: () => ":1\r\n", requests: [ALL] },
  "the target disconnects before it replies": { responder: () => HANG_UP, requests: [ALL, ALL] },
  "the target disconnects between two replies": {
    responder: okExcept({ "RESTORE 3": HANG_UP }),
    requests: [ALL, ALL],
  },
  "the target disconnects before it replies to the first key": {
    responder: okExcept({ "RESTORE 1": HANG_UP }),
    requests: [ALL],
  },
  "the target disconnects after an error reply": {
    responder: okExcept({ "RESTORE 1": "-ERR no\r\n", "RESTORE 3": HANG_UP }),
    requests: [ALL],
  },
  "the target disconnects after the last reply": {
    responder: ok,
    requests: [ALL, "127.0.0.1 $P 1 0 1000"],
    between: (target) => target.hangUp(),
  },
  "the target sends an incomplete reply line": {
    responder: okExcept({ "RESTORE 2": "+O" }),
    requests: [SHORT_TIMEOUT],
  },
  "the target closes the cached connection and every new one": {
    responder: (_, connection) => (connection === 0 ? "+OK\r\n" : HANG_UP),
    requests: ["127.0.0.1 $P 1 0 1000", "127.0.0.1 $P 2 0 1000", "127.0.0.1 $P 3 0 1000"],
    between: (target) => target.hangUp(),
    tries: "vary",
  },
  "the target replies only on the second attempt": {
    responder: (_, connection) => (connection === 0 ? HANG_UP : "+OK\r\n"),
    requests: [ALL],
  },
  "the target never replies": { responder: () => undefined, requests: [SHORT_TIMEOUT, SHORT_TIMEOUT] },
  "the target omits the reply to the first key": {
    responder: okExcept({ "RESTORE 1": undefined }),
    requests: [SHORT_TIMEOUT],
  },
  "the target stops replying after two keys": {
    responder: okExcept({ "RESTORE 3": undefined, "RESTORE 4": undefined, "RESTORE 5": undefined }),
    requests: [SHORT_TIMEOUT, "127.0.0.1 $P 5 0 400"],
  },
  "the target stops replying after an error reply": {
    responder: okExcept({
      "RESTORE 1": "-ERR no\r\n",
      "RESTORE 3": undefined,
      "RESTORE 4": undefined,
      "RESTORE 5": undefined,
    }),
    requests: [SHORT_TIMEOUT],
  },
  "the target sends an error on connect and disconnects": {
    responder: () => undefined,
    requests: [ALL],
    onConnect: rejectAsFull,
    tries: "vary",
  },
  "the target sends an error on connect and disconnects while keys are being sent": {
    responder: () => undefined,
    requests: [MANY],
    keyCount: 1000,
    onConnect: rejectAsFull,
    tries: "vary",
  },
  "the target sends an error on connect and then replies normally": {
    responder: ok,
    requests: [MANY],
    keyCount: 1000,
    onConnect: (socket) => void socket.write("-ERR who are you\r\n"),
  },
  "the target sends four replies on connect and then never replies": {
    responder: () => undefined,
    requests: [MANY.replace("5000", "500")], // a short timeout, but long enough to read the four replies
    keyCount: 1000,
    onConnect: (socket) => void socket.write("+OK\r\n+OK\r\n-ERR no\r\n+OK\r\n"),
  },
  "the target disconnects partway through MIGRATE COPY and MIGRATE REPLACE": {
    responder: okExcept({ "RESTORE 3": HANG_UP }),
    requests: [ALL.replace("KEYS", "COPY KEYS"), ALL.replace("KEYS", "REPLACE KEYS")],
  },
};

/**
 * Shortest pause of the test process that counts as a stall. During such a pause, a MIGRATE with a short
 * timeout may time out before the fake target replies.
 */
const STALL_MS = 200;

/**
 * Runs `work`, and repeats it until the test process does not stall during a run. Stalls happen on a busy
 * machine.
 */
async function retryIfStalled<T>(work: () => Promise<T>): Promise<T> {
  for (;;) {
    let lastMs = performance.now();
    let longestMs = 0;
    const note = (): void => {
      const nowMs = performance.now();
      longestMs = Math.max(longestMs, nowMs - lastMs);
      lastMs = nowMs;
    };
    const timer = setInterval(note, 10);
    const result = await work().finally(() => clearInterval(timer));
    note();
    if (longestMs < STALL_MS) return result;
  }
}

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  test(name, async () => {
    const [theirs, ours] = await retryIfStalled(() =>
      Promise.all(sources.map((source) => play(source, scenario))),
    );
    const comparable = (lines: readonly string[]): readonly string[] =>
      scenario.tries === "vary" ? lines.filter((line) => !/^(requests|connections): /.test(line)) : lines;
    expect(comparable(ours!)).toEqual([...comparable(theirs!)]);
  });
}

async function play(source: Client, scenario: Scenario): Promise<readonly string[]> {
  const { responder, requests, between, keyCount = 5 } = scenario;
  const target = await FakeTarget.start(scope, responder, scenario.onConnect);
  const keys = Array.from({ length: keyCount }, (_, i) => `${i + 1}`);
  const transcript: string[] = [];
  await source.ok("FLUSHALL");
  await source.text("CONFIG", "RESETSTAT");
  await source.ok("MSET", ...keys.flatMap((key) => [key, `value of ${key}`]));
  const changes = await changesOf(source);
  for (const [i, request] of requests.entries()) {
    if (i > 0) between?.(target);
    const words = request
      .split(" ")
      .flatMap((word) =>
        word === "$KEYS" ? keys : word === "''" ? "" : word.replace("$P", `${target.port}`),
      );
    source.write(encodeRequest(["MIGRATE", ...words]));
    const { raw } = await source.read(REPLY_MS);
    transcript.push(`${request}: ${printable(raw)}`);
    transcript.push(`remaining values: ${JSON.stringify(await source.ask("MGET", ...keys))}`);
  }
  transcript.push(`requests: ${target.requests.join(", ")}`, `connections: ${target.sockets.length}`);
  const info = await source.text("INFO", "errorstats");
  transcript.push(...info.split("\r\n").slice(1), `changes: ${(await changesOf(source)) - changes}`);
  return transcript;
}

async function changesOf(source: Client): Promise<number> {
  const info = await source.text("INFO", "persistence");
  return Number(/^rdb_changes_since_last_save:(\d+)/m.exec(info)?.[1]);
}
