// Tests application-defined Lua scripts and functions through ioredis and node-redis. Both clients send
// EVALSHA, and send the script's source instead if the node has not cached the script. This happens after
// SCRIPT FLUSH and after a failover.
import { beforeAll, describe, expect, test } from "bun:test";
import type { Cluster, Redis } from "ioredis";
import { type CommandParser, createClient, createCluster, defineScript } from "redis";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { longTest } from "../../support/repetitions.ts";
import {
  ioredis,
  DEPLOYMENTS,
  type Deployment,
  failOverAll,
  startThreeMasters,
} from "../../support/libraries/deployments.ts";

/** Lua script that increments a counter up to a limit. */
const ADD_UP_TO = `
local sum = math.min(tonumber(redis.call('GET', KEYS[1]) or 0) + ARGV[1], tonumber(ARGV[2]))
redis.call('SET', KEYS[1], sum)
return sum`;

interface WithScript {
  addUpTo(key: string, by: number, limit: number): Promise<number>;
}

function withAddUpTo(client: Redis | Cluster): WithScript {
  client.defineCommand("addUpTo", { numberOfKeys: 1, lua: ADD_UP_TO });
  return client as unknown as WithScript;
}

/** node-redis options that build the request and convert the reply. */
const withNumbers = {
  NUMBER_OF_KEYS: 1,
  parseCommand(parser: CommandParser, key: string, by: number, limit: number) {
    parser.pushKey(key);
    parser.push(String(by), String(limit));
  },
  transformReply: (sum: unknown): number => Number(sum),
};
const SCRIPT = defineScript({ ...withNumbers, SCRIPT: ADD_UP_TO });

describe.each(DEPLOYMENTS)("on %s", (_name, start) => {
  const scope = fileScope();
  let deployment: Deployment;
  let client: WithScript;

  beforeAll(async () => {
    deployment = await start(scope);
    client = withAddUpTo(ioredis(scope, deployment));
  });

  const runOnAllNodes = async (...command: string[]): Promise<void> => {
    for (const port of deployment.ports) {
      const node = await Client.open(port);
      const reply = await node.ask(...command);
      node.close();
      if (typeof reply === "string" && reply.startsWith("-") && !reply.startsWith("-READONLY"))
        throw new Error(reply);
    }
  };

  test("ioredis defineCommand works before and after SCRIPT FLUSH", async () => {
    expect(await client.addUpTo("seats", 3, 5)).toBe(3);
    expect(await client.addUpTo("seats", 1, 5)).toBe(4);
    await runOnAllNodes("SCRIPT", "FLUSH");
    expect(await client.addUpTo("seats", 3, 5)).toBe(5);
    const keys = Array.from({ length: 50 }, (_, n) => `seats:${n}`);
    expect(await Promise.all(keys.map((key, n) => client.addUpTo(key, n, 40)))).toEqual(
      keys.map((_, n) => Math.min(n, 40)),
    );
  });

  test("node-redis scripts and functions work before and after SCRIPT FLUSH", async () => {
    const code = `#!lua name=limits
redis.register_function('add_up_to', function(KEYS, ARGV) ${ADD_UP_TO} end)`;
    const options = {
      scripts: { addUpTo: SCRIPT },
      functions: { limits: { add_up_to: withNumbers } },
    };
    const urls = deployment.ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }));
    const redis = deployment.isCluster
      ? createCluster({ rootNodes: urls, ...options })
      : createClient({ ...urls[0], ...options });
    redis.on("error", () => {});
    await redis.connect();
    scope.defer(() => redis.destroy());
    expect(await redis.addUpTo("places", 3, 5)).toBe(3);
    await runOnAllNodes("SCRIPT", "FLUSH");
    expect(await redis.addUpTo("places", 3, 5)).toBe(5);
    await runOnAllNodes("FUNCTION", "LOAD", "REPLACE", code);
    expect(await redis.limits.add_up_to("places", 3, 9)).toBe(8);
    await runOnAllNodes("SCRIPT", "FLUSH");
    expect(await redis.limits.add_up_to("places", 3, 9)).toBe(9);
  });
});

describe("on a cluster", () => {
  const scope = fileScope();

  longTest("ioredis defineCommand works on newly promoted masters", async () => {
    const deployment = await startThreeMasters(scope);
    const client = withAddUpTo(ioredis(scope, deployment));
    const keys = Array.from({ length: 20 }, (_, n) => `key:${n}`);
    expect(await Promise.all(keys.map((key) => client.addUpTo(key, 1, 5)))).toEqual(keys.map(() => 1));
    await failOverAll(deployment);
    expect(await Promise.all(keys.map((key) => client.addUpTo(key, 1, 5)))).toEqual(keys.map(() => 2));
  });
});
