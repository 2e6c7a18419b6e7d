// The load of scenarios.mjs: numbered records, each of which writes several data types and runs a Lua script.
import { deepStrictEqual } from "node:assert/strict";
import { Client, ConnectionClosedError, withClient } from "./harness.mjs";

/** All keys have this hash tag, so that one master of a cluster serves them. */
export const HASH_TAG = "{load}";
const BATCH_SIZE = 25;
const CONNECTIONS = 4;
const SCRIPT = "return redis.call('set', KEYS[1], cjson.encode({ARGV[1] * 1.5}))";

/** Returns each write of a record, with the read that verifies it and that read's reply. */
function stepsOf(id) {
  const key = (name) => `${HASH_TAG}:${name}:${id}`;
  const bytes = `\0\r\n\xff${id}`.repeat(1 + (id % 200));
  const [scores, document] = [`${HASH_TAG}:scores`, JSON.stringify({ id })];
  return [
    [["SET", key("string"), bytes, "EX", 86_400], ["GET", key("string")], bytes],
    [
      ["HSET", key("hash"), "id", id],
      ["HGETALL", key("hash")],
      ["id", `${id}`],
    ],
    [
      ["RPUSH", key("list"), "first", id],
      ["LRANGE", key("list"), 0, -1],
      ["first", `${id}`],
    ],
    [["ZADD", scores, id / 4, id], ["ZSCORE", scores, id], `${id / 4}`],
    [
      ["XADD", key("stream"), "1-1", "id", id],
      ["XRANGE", key("stream"), "-", "+"],
      [["1-1", ["id", `${id}`]]],
    ],
    [["JSON.SET", key("json"), "$", document], ["JSON.GET", key("json")], document],
    [["EVAL", SCRIPT, 1, key("script"), id], ["GET", key("script")], `[${id * 1.5}]`],
  ];
}

export class Load {
  /** The IDs of the acknowledged records, in batches. */
  #batches = [];
  #nextId = 0;

  /** @param requiredReplicas the number of replicas that must acknowledge each batch */
  constructor(requiredReplicas = 0) {
    this.requiredReplicas = requiredReplicas;
  }

  /** Resolves when the server has acknowledged `count` more records. */
  async write(url, count) {
    await withClient(url, async (client) => {
      for (let written = 0; written < count; written += BATCH_SIZE) await this.#writeBatch(client);
    });
  }

  /** Writes on several connections. Calls `kill` after `count` records, and keeps writing until the server has exited. */
  async writeAndKill(url, count, kill) {
    const killAt = this.#batches.length + Math.ceil(count / BATCH_SIZE);
    const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => Client.open(url)));
    // Under Wine, a socket that is writing sometimes never reports that its peer was killed, with any server.
    const closeAll = () => clients.forEach((client) => client.close());
    let killed;
    const write = async (client) => {
      try {
        for (;;) {
          await this.#writeBatch(client);
          if (this.#batches.length >= killAt) killed ??= kill().finally(closeAll);
        }
      } catch (error) {
        if (killed === undefined || !(error instanceof ConnectionClosedError)) throw error;
      }
    };
    await Promise.all(clients.map(write));
    await killed;
  }

  /** Rejects unless the server has every acknowledged record. */
  async verify(url, isReplica = false) {
    await withClient(url, async (client) => {
      if (isReplica) await client.call("READONLY");
      for (const ids of this.#batches) {
        const steps = ids.flatMap(stepsOf);
        const replies = await Promise.all(steps.map(([, read]) => client.call(...read)));
        steps.forEach(([, read, expected], i) => deepStrictEqual([read, replies[i]], [read, expected]));
      }
    });
  }

  async #writeBatch(client) {
    const ids = Array.from({ length: BATCH_SIZE }, () => this.#nextId++);
    await Promise.all(ids.flatMap(stepsOf).map(([write]) => client.call(...write)));
    if (this.requiredReplicas > 0) await client.call("WAIT", this.requiredReplicas, 0);
    this.#batches.push(ids);
  }
}
