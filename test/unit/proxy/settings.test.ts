// Tests the parsing of the proxy's YAML configuration file, whose format extends Twemproxy's.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type PoolSettings, readSettings } from "../../../src/proxy/config/settings.ts";
import { ROOT } from "../../support/servers.ts";

const read = (text: string): readonly PoolSettings[] => readSettings(text, "proxy.yml");

const TWEMPROXY = `
alpha:
  listen: 127.0.0.1:22121
  hash: fnv1a_64
  hash_tag: "{}"
  distribution: ketama
  auto_eject_hosts: true
  redis: true
  redis_auth: secret
  server_retry_timeout: 2000
  server_failure_limit: 1
  servers:
   - 127.0.0.1:6379:1
   - 127.0.0.1:11211:2
   - ::1:6380:3 third

beta:
  listen: 0.0.0.0:22122
  sentinels: [10.0.0.1:26379]
  sentinel_user: reader
  sentinel_auth: 0123
  servers:
    - mymaster
    - other:2
`;

test("a Twemproxy file is parsed, including slotmesh's additional settings", () => {
  const [alpha, beta] = read(TWEMPROXY);
  expect(alpha).toMatchObject({
    name: "alpha",
    listen: { host: "127.0.0.1", port: 22121 },
    spread: { hash: "fnv1a_64", hashTag: "{}", distribution: "ketama" },
    password: "secret",
    ejectsShards: true,
    failureLimit: 1,
    retryAfterMs: 2000,
    connectionCount: 1,
    maxClients: 0,
    timeoutMs: 0,
  });
  expect(alpha!.shards).toEqual([
    { name: "127.0.0.1:6379", weight: 1, address: { host: "127.0.0.1", port: 6379 } },
    { name: "127.0.0.1", weight: 2, address: { host: "127.0.0.1", port: 11211 } },
    { name: "third", weight: 3, address: { host: "::1", port: 6380 } },
  ]);
  expect(beta!.sentinels).toEqual([{ host: "10.0.0.1", port: 26379 }]);
  expect([beta!.sentinelUser, beta!.sentinelPassword]).toEqual(["reader", "0123"]);
  expect(beta!.shards.map(({ name, weight, address }) => [name, weight, address])).toEqual([
    ["mymaster", 1, undefined],
    ["other", 2, undefined],
  ]);
});

test("the example in the documentation is parsed", () => {
  const [shop] = read(readFileSync(join(ROOT, "docs/operators/proxy/proxy.yml"), "utf8"));
  expect(shop!.shards.map(({ name }) => name)).toEqual(["mymaster", "mymaster2", "mymaster3"]);
  expect(shop!.sentinels).toHaveLength(3);
});

test("listen and servers accept TCP addresses and Unix sockets", () => {
  const [omega] = read(`
omega:
  listen: /tmp/gamma 0666
  tcpkeepalive: true
  servers:
   - 127.0.0.1:11214:100000
   - /run/a:b.sock:1
   - /run/c.sock:7 named`);
  expect(omega!.listen).toEqual({
    host: "",
    port: 0,
    path: "/tmp/gamma",
    mode: 0o666,
    backlog: 512,
    isShared: false,
  });
  expect(omega!.keepsAlive).toBe(true);
  expect(omega!.shards.map(({ name, weight, address }) => [name, weight, address?.path])).toEqual([
    ["127.0.0.1:11214", 100_000, undefined],
    ["/run/a:b.sock:", 1, "/run/a:b.sock"],
    ["named", 7, "/run/c.sock"],
  ]);
});

const pool = (...lines: readonly string[]): string =>
  ["a:", "  listen: 127.0.0.1:1", ...lines.map((line) => `  ${line}`), "  servers:", "   - h:1:1"].join("\n");

test("numbers may be quoted, and a server_failure_limit or backlog of 0 is read as 1", () => {
  const [a] = read(pool("timeout: '010'", 'redis_db: "5"', "server_failure_limit: 0", "backlog: 0"));
  expect(a).toMatchObject({ timeoutMs: 10, database: 5, failureLimit: 1, listen: { backlog: 1 } });
  expect(() => read(pool("timeout: '5 s'"))).toThrow("'timeout' must be");
});

// Twemproxy (nutcracker) 0.5.0 accepts each of these spellings, because it reads every YAML scalar as text.
test.each<[string, object]>([
  [pool('preconnect: "true"', "tcpkeepalive: 'true'"), { preconnects: true, keepsAlive: true }],
  [pool('redis: "true"', 'auto_eject_hosts: "false"'), { ejectsShards: false }],
  [pool("auto_eject_hosts: >-", "  true"), { ejectsShards: true }],
  [pool("redis_auth: null"), { password: "null" }],
  [pool("redis_auth: ~"), { password: "~" }],
  [pool("hash_tag: é"), { spread: { hashTag: "\xc3\xa9" } }],
  [pool('hash_tag: "{}"# comment'), { spread: { hashTag: "{}" } }],
  [pool("timeout: 5").replaceAll("\n", "\r"), { timeoutMs: 5 }],
  [pool().replace("a:", "007:"), { name: "007" }],
  [`${pool().replace("a:", "1.0:")}\n${pool().replace("a:", "1:").replace(".1:1", ".1:2")}`, { name: "1.0" }],
  [pool().replace("h:1:1", "h:1:1 x\u00a0y"), { shards: [{ name: "x\u00a0y" }] }],
  [pool().replace("h:1:1", '"h:1:1 "'), { shards: [{ name: "" }] }],
  [pool().replace("h:1:1", "/run/a b:1 x"), { shards: [{ name: "x", address: { path: "/run/a b" } }] }],
  [pool().replace("127.0.0.1:1", "/run/a b 00660"), { listen: { path: "/run/a b", mode: 0o660 } }],
])("reads %j as Twemproxy does", (text, settings) => {
  expect(read(text)[0]).toMatchObject(settings);
});

test("a master name that looks like a number keeps its spelling", () => {
  const [a] = read(pool("sentinels: [h:1]").replace("h:1:1", "007"));
  expect(a!.shards[0]!.name).toBe("007");
});

test.each([
  ["", "proxy.yml: the file defines no pool"],
  ["a: [", "proxy.yml, line 1: "],
  ["a:", "proxy.yml, line 1: the pool a has no settings"],
  [
    pool("refuse_partial: false"),
    "proxy.yml, line 3: the proxy always refuses an answer that would miss a shard: remove 'refuse_partial'",
  ],
  [pool("hashh: md5"), "proxy.yml, line 3: unknown setting 'hashh': did you mean 'hash'?"],
  [pool("server_conections: 2"), "did you mean 'server_connections'?"],
  [pool("hash: sha9"), "proxy.yml, line 3: 'hash' must be one of one_at_a_time, "],
  [pool("hash_tag: '{'"), "proxy.yml, line 3: 'hash_tag' must be two characters"],
  [pool("timeout: soon"), "proxy.yml, line 3: 'timeout' must be an integer of at least 0, not 'soon'"],
  [pool("timeout: -1"), "'timeout' must be"],
  [pool("server_connections: 0"), "'server_connections' must be an integer of at least 1, not '0'"],
  [pool("preconnect: maybe"), "'preconnect' must be true or false, not 'maybe'"],
  [pool('redis: "false"'), "memcached pools are not supported"],
  [pool("redis: false"), "memcached pools are not supported"],
  [pool("cluster: [127.0.0.1:7000]"), "'servers' cannot be combined with 'cluster'"],
  [
    "a:\n  listen: h:1\n  cluster: [h:1]\n  distribution: modula",
    "line 4: 'distribution' cannot be combined with 'cluster'",
  ],
  [
    "a:\n  listen: h:1\n  cluster: [h:1]\n  hash_tag: '[]'",
    "line 4: 'hash_tag' must be '{}' in a pool with 'cluster'",
  ],
  [pool("read_from: replica"), "proxy.yml, line 3: 'read_from' requires 'cluster'"],
  [pool("compat_version: 7.0"), "line 3: slotmesh always replies like Redis 8: remove this setting"],
  [pool("sentinels: 127.0.0.1:26379"), "'sentinels' must be a list"],
  [pool("sentinel_auth: secret"), "proxy.yml, line 3: 'sentinel_auth' requires 'sentinels'"],
  [
    pool("sentinels: [h:1]", "sentinel_user: me"),
    "proxy.yml, line 4: 'sentinel_user' requires 'sentinel_auth'",
  ],
  [pool("timeout:"), "'timeout' has no value"],
  [pool("timeout: 1", "timeout: 2"), "proxy.yml, line 4: Map keys must be unique"],
  ["a:\n  servers: [h:1:1]", "the pool a has no 'listen'"],
  ["a:\n  listen: /tmp/socket 0888\n  servers: [h:1:1]", "line 2: '/tmp/socket 0888' must be a socket path"],
  ["a:\n  listen: /tmp/socket 1777\n  servers: [h:1:1]", "line 2: '/tmp/socket 1777' must be a socket path"],
  [
    "a:\n  listen: /tmp/socket\n  workers: 2\n  servers: [h:1:1]",
    "line 3: multiple 'workers' require a TCP port",
  ],
  [
    "a:\n  listen: h:1\n  backlog: -1\n  servers: [h:1:1]",
    "line 3: 'backlog' must be an integer of at least 0",
  ],
  ["a:\n  listen: h:99999\n  servers: [h:1:1]", "line 2: 'h:99999' must be 'host:port'"],
  ["a:\n  listen: h:1", "the pool a has no 'servers'"],
  ["a:\n  listen: h:1\n  servers:\n   - h:1", "line 4: 'h:1' must be 'host:port:weight name'"],
  ["a:\n  listen: h:1\n  servers:\n   - /tmp/a", "line 4: '/tmp/a' must be '/path:weight name'"],
  ["a:\n  listen: h:1\n  servers:\n   - h:1:0", "line 4: a weight must be between 1 and 2147483647, not 0"],
  [
    "a:\n  listen: h:1\n  servers: [h:1:2147483647, h:2:2147483647, h:3:2]",
    "line 3: the sum of the server weights",
  ],
  ["a:\n  listen: h:1\n  servers:\n   - h:1:1 x\n   - h:2:1 x", "line 5: duplicate server name 'x'"],
  [`${pool()}\nb:\n  listen: 127.0.0.1:1\n  servers: [h:1:1]`, "the pools a and b have the same 'listen'"],
])("%j: %s", (text, fault) => {
  expect(() => read(text)).toThrow(fault);
});

test("compat_version 8 is accepted without effect", () => {
  expect(read(pool("compat_version: 8"))).toEqual(read(pool()));
});
