// Sends commands inside MULTI and compares with redis-server: whether each command is queued, the error if it
// is not, and the result of EXEC.
import { describe, expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import type { Command } from "../../../src/commands/family.ts";
import type { Row } from "../../../src/commands/table.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { variants } from "../../support/repetitions.ts";
import { encodeRequest, printable, type Reply, type Value } from "../../support/resp.ts";
import { TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import type { Server } from "../../support/servers.ts";
import { type ServerPair, useServerPair } from "../harness/server-pair.ts";
import { judgedRows } from "../harness/judged-rows.ts";

type Words = readonly string[];

const pairs = { alone: useServerPair("alone"), cluster: useServerPair("cluster") };

/**
 * Requests that block, or that affect the connection, the server or the transaction. Their replies are
 * compared byte by byte.
 */
const FORMS = [
  "BLPOP k 0", "BRPOP k 0", "BLMOVE k k LEFT LEFT 0", "BRPOPLPUSH k k 0", "BLMPOP 0 1 k LEFT", "BZPOPMIN k 0",
  "BZPOPMAX k 0", "BZMPOP 0 1 k MIN", "WAIT 1 0", "WAIT 0 0", "CLIENT REPLY OFF", "CLIENT REPLY SKIP",
  "CLIENT REPLY ON", "CLIENT UNPAUSE", "CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST", "CLIENT CACHING YES",
  "CLIENT GETNAME", "CLIENT SETNAME x", "CLIENT NO-EVICT ON", "CLIENT KILL ID 99999", "CLIENT UNBLOCK 99999", "HELLO 4",
  "HELLO 3 SETNAME", "HELLO 3 AUTH default", "AUTH x", "AUTH default x", "AUTH a b c", "RESET", "RESET x", "QUIT",
  "QUIT x", "SUBSCRIBE x", "SUBSCRIBE x y", "SUBSCRIBE", "PSUBSCRIBE x", "PSUBSCRIBE", "SSUBSCRIBE x",
  "SSUBSCRIBE x x", "SSUBSCRIBE", "UNSUBSCRIBE", "UNSUBSCRIBE x", "PUNSUBSCRIBE", "PUNSUBSCRIBE x", "SUNSUBSCRIBE",
  "SUNSUBSCRIBE x", "PUBLISH x y", "SPUBLISH x y", "MONITOR", "MONITOR x", "SYNC", "SYNC x", "PSYNC", "PSYNC ? -1",
  "REPLCONF ACK 0", "REPLCONF listening-port 1", "EXEC x", "EXEC", "MULTI", "MULTI x", "DISCARD", "DISCARD x", "WATCH",
  "WATCH k", "UNWATCH", "UNWATCH x", "SELECT 0", "SELECT 1", "SELECT x", "SWAPDB 0 1", "SWAPDB 0", "READONLY",
  "READWRITE", "ASKING", "SAVE", "SAVE x", "SHUTDOWN", "SHUTDOWN NOSAVE", "SHUTDOWN ABORT", "SHUTDOWN x",
  "DEBUG SLEEP 0", "CONFIG GET maxmemory", "CONFIG SET maxmemory 0", "CONFIG SET nosuch 0", "CONFIG RESETSTAT",
  "CONFIG REWRITE", "CONFIG NOSUCH", "CONFIG", "REPLICAOF NO ONE", "SLAVEOF NO ONE", "REPLICAOF x", "CLUSTER NOSUCH",
  "CLUSTER RESET x", "NOSUCH", "NOSUCH x", "GET", "SET k", "PING", "PING x", "PING x y", "FLUSHALL", "FLUSHDB ASYNC",
  "SORT k", "RESTORE-ASKING k 0 x", "BGSAVE x", `MIGRATE 127.0.0.1 ${await freePort()} none 0 1000`, "MIGRATE x",
]; // prettier-ignore

/**
 * Commands that the test of the whole command table skips. These commands would reconfigure or stop the
 * servers, or their result depends on a background job or on another server. `FORMS` contains safe variants
 * of some of these commands.
 */
const EXCLUDED =
  /^(debug|migrate|replicaof|slaveof|shutdown|bgsave|bgrewriteaof|cluster\|.*|client\|(pause|kill)|config\|set|flushall)$/;

/**
 * Encodes a transaction that contains `request`, followed by requests that reveal the connection's state
 * afterwards.
 * @param before requests to send before MULTI
 */
function dialogue(request: Words, protocol: 2 | 3, before: readonly Words[] = []): Buffer {
  const all = [["MULTI"], request, ["PING", "p"], ["EXEC"], ["PING", "q"], ["RESET"], ["PING", "the end"]];
  return Buffer.concat([["HELLO", String(protocol)], ...before, ...all].map((words) => encodeRequest(words)));
}

/**
 * Runs `request` in a transaction on a new connection and returns the received bytes. The HELLO reply is left
 * out, because it contains the client ID.
 */
async function receivedBytes(server: Server, request: Words, protocol: 2 | 3): Promise<string> {
  const client = await Client.open(server.port);
  try {
    client.write(dialogue(request, protocol));
    await eventually(() => client.isClosed || client.received.includes("the end"), "the last reply");
    const hello = await client.read();
    return printable(client.received.subarray(hello.raw.length), Infinity);
  } finally {
    client.close();
  }
}

const LAST_REPLY = printable(Buffer.from("$7\r\nthe end\r\n"), Infinity);

/**
 * Runs transactions on one connection and returns the replies after HELLO. Reconnects if the server closes
 * the connection.
 */
class TransactionRunner {
  #client: Client | undefined;

  constructor(
    private readonly server: Server,
    private readonly protocol: 2 | 3,
  ) {}

  async ask(request: Words, before: Words): Promise<readonly Reply[]> {
    const client = (this.#client ??= await Client.open(this.server.port));
    client.write(dialogue(request, this.protocol, [before]));
    const replies: Reply[] = [];
    try {
      await client.read();
      while (replies.length === 0 || printable(replies.at(-1)!.raw, Infinity) !== LAST_REPLY)
        replies.push(await client.read());
    } catch (error) {
      if (!client.isClosed) throw error;
      this.#client = undefined;
    }
    return replies;
  }

  close(): void {
    this.#client?.close();
  }
}

/**
 * Returns the text of an error, or the RESP type of any other value. The contents of other values can differ
 * between servers.
 */
function shapeOf(value: Value): unknown {
  if (value.kind === "error") return value.text;
  return value.kind === "bulk" || value.kind === "verbatim" ? "text" : value.kind;
}

function resultsOf({ value }: Reply): unknown {
  return value.kind === "array" ? value.items.map(shapeOf) : shapeOf(value);
}

/**
 * Returns three requests for a command. Two have the minimum number of arguments. The third has one argument
 * too many or too few, unless the command accepts any number.
 */
function requestsOf({ id, fullName }: Row): string[][] {
  const name = fullName.split("|");
  const arity = commandTable.arity[id]!;
  const minArgs = Math.abs(arity) - name.length;
  const fill = (count: number, word: string): string[] => [...name, ...Array<string>(count).fill(word)];
  const wrong = arity > 0 ? fill(minArgs + 1, "k") : fill(Math.max(0, minArgs - 1), "k");
  return [fill(minArgs, "k"), fill(minArgs, "1"), wrong];
}

/**
 * The command to skip when slotmesh runs on Node.js. There, MEMORY PURGE cannot return memory to the
 * operating system and replies with an error.
 */
const UNSUPPORTED = TESTED_RUNTIME === "node" ? "memory|purge" : "";

/** slotmesh refuses these commands with its own error, because it loads no modules. */
const MODULE_COMMANDS = /^module\|(un)?load/;

const isSent = ({ fullName, command }: Row<Command>): boolean =>
  command.run !== undefined &&
  !EXCLUDED.test(fullName) &&
  !MODULE_COMMANDS.test(fullName) &&
  fullName !== UNSUPPORTED;

async function sameBytes({ theirs, ours }: ServerPair, protocol: 2 | 3): Promise<void> {
  for (const form of FORMS) {
    const [expected, found] = await Promise.all(
      [theirs, ours].map((server) => receivedBytes(server, form.split(" "), protocol)),
    );
    expect({ form, received: found }).toEqual({ form, received: expected });
  }
}

/**
 * Setup requests that reset the key named `1` before each transaction. Some commands give this key a TTL of a
 * second or less. Without the reset, the key could have expired on one server but not yet on the other.
 */
const DELETE_KEY: Words = ["DEL", "1"];
const SET_KEY: Words = ["SET", "1", "v"];

async function sameReplyTypes({ theirs, ours }: ServerPair, protocol: 2 | 3): Promise<void> {
  const runners = [theirs, ours].map((server) => new TransactionRunner(server, protocol));
  try {
    for (const request of (await judgedRows(theirs)).filter(isSent).flatMap(requestsOf)) {
      for (const before of request.includes("1") ? [DELETE_KEY, SET_KEY] : [DELETE_KEY]) {
        const [expected, found] = await Promise.all(runners.map((runner) => runner.ask(request, before)));
        expect({ before, request, replies: found!.map(resultsOf) }).toEqual({
          before,
          request,
          replies: expected!.map(resultsOf),
        });
      }
    }
  } finally {
    for (const runner of runners) runner.close();
  }
}

for (const mode of ["alone", "cluster"] as const) {
  for (const protocol of variants([2, 3] as const, mode === "alone" ? 1 : 0)) {
    describe(`${mode}, RESP${protocol}`, () => {
      test("commands that affect the connection or the transaction get byte-identical replies", () =>
        sameBytes(pairs[mode].servers, protocol));

      test("every command in the table gets the same reply types and errors", () =>
        sameReplyTypes(pairs[mode].servers, protocol));
    });
  }
}

test("BGSAVE inside a transaction starts after the transaction ends", async () => {
  const { theirs, ours } = pairs.alone.servers;
  for (const server of [theirs, ours]) {
    const client = await server.connect();
    await client.ok("MULTI");
    for (const request of ["SET a 1", "BGSAVE", "BGSAVE SCHEDULE", "SET b 1"])
      expect(await client.ask(...request.split(" "))).toBe("QUEUED");
    const scheduled = "Background saving scheduled";
    expect(await client.ask("EXEC")).toEqual(["OK", scheduled, scheduled, "OK"]);
    // No unsaved changes remain, so the RDB file includes the write that followed BGSAVE.
    const isSaved = async (): Promise<boolean> =>
      (await client.text("INFO", "persistence")).includes("rdb_changes_since_last_save:0\r");
    await eventually(isSaved, `${server.name} has saved all changes`);
  }
});
