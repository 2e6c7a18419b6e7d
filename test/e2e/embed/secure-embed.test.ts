// Tests the `users` and `tls` options of the library, with unmodified client libraries.
import { RedisClient } from "bun";
import { beforeAll, describe, expect, onTestFinished, test } from "bun:test";
import { longTest } from "../../support/repetitions.ts";
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import {
  type EmbeddedCluster,
  type ServerOptions,
  startCluster,
  startServer,
} from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { testUnderOtherRuntimes } from "../../support/embed/other-runtimes.ts";
import { run } from "../../support/process.ts";
import { commandOf } from "../../support/install/runtimes.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const app = "on >secret ~app:* +@all";
const login = { username: "app", password: "secret" };
const KEY = "app:key";
const ignore = (): void => {};

describe("clients", () => {
  let cluster: EmbeddedCluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, tls: true, users: { default: "off", app } });
    scope.defer(cluster.stop);
  });
  const url = (): string => cluster.ownerOf(KEY).url.replace("//", "//app:secret@");

  const writers: Record<string, (tls: { ca?: string }) => Promise<unknown>> = {
    ioredis: (tls) => {
      const client = new Redis(url(), { tls, retryStrategy: () => null }).on("error", ignore);
      return client.set(KEY, "1").finally(() => client.disconnect());
    },
    "ioredis Cluster": (tls) => {
      const client = new Cluster(cluster.urls, {
        redisOptions: { ...login, tls },
        clusterRetryStrategy: () => null,
      }).on("error", ignore);
      return client.set(KEY, "1").finally(() => client.disconnect());
    },
    "node-redis": async (tls) => {
      const socket = { ...tls, tls: true, reconnectStrategy: false } as const;
      const client = await createClient({ url: url(), socket }).on("error", ignore).connect();
      return client.set(KEY, "1").finally(() => client.destroy());
    },
    "node-redis cluster": async (tls) => {
      const defaults = { ...login, socket: { ...tls, tls: true, reconnectStrategy: false } } as const;
      const rootNodes = cluster.urls.map((each) => ({ url: each }));
      const client = await createCluster({ rootNodes, defaults }).on("error", ignore).connect();
      return client.set(KEY, "1").finally(() => client.destroy());
    },
    "Bun's RedisClient": (tls) => {
      const client = new RedisClient(url(), { tls: tls.ca === undefined ? true : tls, autoReconnect: false });
      return client.set(KEY, "1").finally(() => client.close());
    },
  };

  test.each(Object.entries(writers))("%s connects as a user, and only with the CA", async (_, write) => {
    expect(await write(cluster.tls!)).toBe("OK");
    expect(await write({ ca: cluster.tls!.ca })).toBe("OK");
    expect(await write({}).catch(() => "rejected")).toBe("rejected");
  });
});

test("a kept directory keeps its certificates, and redis-cli accepts the files", async () => {
  const options = {
    masters: 1,
    dir: tempDir(scope),
    tls: true,
    users: { default: "on nopass +ping" },
    config: { "tls-auth-clients": true },
  };
  const first = await startCluster(options);
  await first.stop();
  await using cluster = await startCluster(options);
  expect(cluster.tls).toEqual(first.tls!);
  const { ca, cert, key } = cluster.tlsFiles!;
  const args = ["-p", cluster.ports[0]!, "--tls", "--cacert", ca];
  expect(await redisCli([...args, "--cert", cert, "--key", key, "ping"])).toContain("PONG");
  expect(await redisCli([...args, "ping"], { mayFail: true })).not.toContain("PONG");
});

test("reset restores the users and clears ACL LOG", async () => {
  await using cluster = await startCluster({
    masters: 1,
    users: { default: "on >other +@read", app, old: "on" },
  });
  const client = await Client.open(cluster.ports[0]!);
  onTestFinished(() => client.close());
  await client.ok("AUTH", "app", "secret");
  const initial = await client.ask("ACL", "LIST");
  expect(await client.ask("GET", "denied")).toStartWith("-NOPERM");
  await client.must("ACL", "DELUSER", "old");
  await client.ok("ACL", "SETUSER", "new");
  await client.ok("ACL", "SETUSER", "app", "-@all");
  await cluster.reset();
  expect(await client.ask("ACL", "LIST")).toEqual(initial);
  expect(await client.ask("ACL", "LOG")).toEqual([]);

  await client.ok("ACL", "SETUSER", "default", "nopass");
  await cluster.reset();
  await client.closed;
});

test.each<[unknown, string]>([
  [{ users: { app: "on secret" } }, 'users["app"] is invalid: Syntax error'],
  [{ users: { app: ">secret +gte" } }, "'+gte'"],
  [{ users: { "app >secret": "on" } }, "can't contain spaces"],
  [{ users: { app: [">secret"] } }, "must be a string"],
  [{ users: "app >secret" }, "users must be an object"],
  [{ users: { app }, config: { aclfile: "users.acl" } }, "cannot be combined"],
  [{ tls: {} }, "tls must be a boolean"],
  [{ tls: true, config: { "tls-port": 7000 } }, "remove it from config"],
])("%j is rejected without showing a password", async (options, message) => {
  const error: unknown = await startServer(options as ServerOptions).catch((reason: unknown) => reason);
  expect(String(error)).not.toContain("secret");
  expect(error).toMatchObject({ name: "StartError", message: expect.stringContaining(message) });
});

const NAME = "all operations work with TLS and without the default user";

// The tests above already run under Bun.
longTest(`under bun: ${NAME}`, async () => {
  const { code, output } = await run(commandOf("bun", `${ROOT}test/support/embed/secure-cluster.mjs`));
  expect([code, output]).toEqual([0, ""]);
});

testUnderOtherRuntimes(NAME, "secure-cluster.mjs");
