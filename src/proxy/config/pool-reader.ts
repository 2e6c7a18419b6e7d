// Validates the fields of one pool, and converts them to its settings.
import type { UserDefinitions } from "../../acl/users.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Address } from "../../client/address.ts";
import { runtimeName } from "../../io/runtime.ts";
import { NO_OTHER_VERSION } from "../../resp/redis-version.ts";
import { DISTRIBUTIONS, MAX_TOTAL_WEIGHT } from "../routing/distribution.ts";
import { HASH_NAMES } from "../routing/hashes.ts";
import type { PoolFields } from "./pool-fields.ts";
import type { ListenSettings, PoolSettings, ShardSettings } from "./pool-settings.ts";
import { controlsAccess, readTls } from "./tls.ts";

/** Ketama omits this port from a server's name. */
const MEMCACHED_PORT = 11_211;

const MAX_SERVER_WEIGHT = 2_147_483_647;

/** A pool rejects the settings that have no effect in its mode. */
const CLUSTER_ONLY_SETTINGS = ["read_from"] as const;
const NON_CLUSTER_SETTINGS = ["servers", "sentinels", "hash", "distribution", "auto_eject_hosts"] as const;

export class PoolReader {
  constructor(private readonly fields: PoolFields) {}

  read(readUsers: (fields: PoolFields) => UserDefinitions): PoolSettings {
    const { fields } = this;
    if (!fields.flag("redis"))
      fields.refuse("redis", "memcached pools are not supported: 'redis' must be true");
    const [sentinels, cluster] = (["sentinels", "cluster"] as const).map((name) =>
      fields.list(name).map(({ text, node }) => this.#address(text, node)),
    ) as [Address[], Address[]];
    for (const name of cluster.length > 0 ? NON_CLUSTER_SETTINGS : CLUSTER_ONLY_SETTINGS) {
      if (!fields.has(name)) continue;
      const reason = cluster.length > 0 ? "cannot be combined with 'cluster'" : "requires 'cluster'";
      fields.refuse(name, `'${name}' ${reason}`);
    }
    if (cluster.length > 0 && fields.has("hash_tag") && fields.text("hash_tag") !== "{}")
      fields.refuse("hash_tag", "'hash_tag' must be '{}' in a pool with 'cluster'");
    for (const [name, needed] of [
      ["sentinel_auth", "sentinels"],
      ["sentinel_tls", "sentinels"],
      ["sentinel_user", "sentinel_auth"],
    ] as const)
      if (fields.has(name) && !fields.has(needed)) fields.refuse(name, `'${name}' requires '${needed}'`);
    if (fields.has("redis_user") && fields.text("redis_auth") === "")
      fields.refuse("redis_user", "'redis_user' requires 'redis_auth'");
    const listen = this.#listen();
    const tls = readTls(fields);
    if (fields.text("compat_version") !== "8") fields.refuse("compat_version", NO_OTHER_VERSION);
    return {
      name: fields.name,
      listen,
      spread: {
        hash: fields.oneOf("hash", HASH_NAMES),
        distribution: fields.oneOf("distribution", DISTRIBUTIONS),
        hashTag: this.#hashTag(),
      },
      shards: cluster.length > 0 ? [] : this.#shards(sentinels.length > 0),
      sentinels,
      sentinelUser: fields.credential("sentinel_user"),
      sentinelPassword: fields.credential("sentinel_auth"),
      cluster,
      readFrom: fields.oneOf("read_from", ["master", "replica", "any"]),
      user: fields.credential("redis_user"),
      password: fields.credential("redis_auth"),
      users: readUsers(fields),
      isProtected: fields.flag("protected_mode") && !controlsAccess(fields, tls.listenerTls),
      database: fields.number("redis_db"),
      statsPort: fields.number("stats_port"),
      workerCount: this.#workers(),
      maxClients: fields.number("client_connections"),
      inputLimitBytes: fields.memory("client_input_limit"),
      outputLimitBytes: fields.memory("client_output_limit"),
      timeoutMs: fields.number("timeout"),
      preconnects: fields.flag("preconnect"),
      keepsAlive: fields.flag("tcpkeepalive"),
      connectionCount: fields.number("server_connections", 1),
      ejectsShards: fields.flag("auto_eject_hosts"),
      failureLimit: Math.max(1, fields.number("server_failure_limit")), // 0 acts like 1
      retryAfterMs: fields.number("server_retry_timeout"),
      fansOut: fields.flag("fan_out"),
      ...tls,
    };
  }

  #workers(): number {
    const count = this.fields.number("workers", 1);
    if (count > 1 && runtimeName !== "Bun") this.fields.refuse("workers", "multiple 'workers' require Bun");
    if (count > 1 && this.#listen().path !== undefined)
      this.fields.refuse("workers", "multiple 'workers' require a TCP port: they cannot share a Unix socket");
    return count;
  }

  #hashTag(): string {
    const value = this.fields.text("hash_tag");
    if (value.length === 0 || value.length === 2) return value;
    if (fromUnicode(value).length === 2) return fromUnicode(value); // Twemproxy counts bytes
    return this.fields.refuse("hash_tag", "'hash_tag' must be two characters, such as '{}'");
  }

  #listen(): ListenSettings {
    const node = this.fields.node("listen");
    if (!this.fields.has("listen"))
      return this.fields.refuse("listen", `the pool ${this.fields.name} has no 'listen' address`);
    const isShared = this.fields.flag("reuseport");
    if (isShared && runtimeName !== "Bun") this.fields.refuse("reuseport", "'reuseport' requires Bun");
    const options = {
      backlog: Math.max(1, this.fields.number("backlog")), // the kernel treats 0 as 1, but some runtimes use 511
      isShared: isShared || Number(this.fields.text("workers")) > 1,
    };
    const text = this.fields.text("listen");
    if (!text.startsWith("/")) return { ...this.#address(text, node), mode: 0, ...options };
    if (this.fields.flag("tls")) this.fields.refuse("tls", "'tls' cannot be used with a Unix socket");
    // The permissions follow the last space, so only a path with permissions can contain a space.
    const [, path = "", mode = "0"] = /^(\/.*) ([0-7]+)$/.exec(text) ?? /^(\/[^ ]*)$/.exec(text) ?? [];
    if (path === "" || parseInt(mode, 8) > 0o777)
      this.fields.fail(
        node,
        `'${text}' must be a socket path with optional permissions, such as '/run/proxy.sock 0666'`,
      );
    return { host: "", port: 0, path, mode: parseInt(mode, 8), ...options };
  }

  #address(text: string, node: unknown): Address {
    const [, host = "", port = ""] = /^(.+):(\d+)$/.exec(text) ?? [];
    if (host === "" || Number(port) > 65_535) this.fields.fail(node, `'${text}' must be 'host:port'`);
    return { host: host.replace(/^\[(.*)\]$/, "$1"), port: Number(port) };
  }

  #shards(usesSentinels: boolean): readonly ShardSettings[] {
    const lines = this.fields.list("servers");
    if (lines.length === 0) this.fields.refuse("servers", `the pool ${this.fields.name} has no 'servers'`);
    const shards = lines.map(({ text, node }) =>
      usesSentinels ? this.#sentinelShard(text, node) : this.#shard(text, node),
    );
    if (shards.reduce((sum, { weight }) => sum + weight, 0) > MAX_TOTAL_WEIGHT)
      this.fields.refuse("servers", `the sum of the server weights must not exceed ${MAX_TOTAL_WEIGHT}`);
    for (const [i, { name }] of shards.entries()) {
      if (shards.findIndex((shard) => shard.name === name) !== i)
        this.fields.fail(lines[i]!.node, `duplicate server name '${name}'`);
    }
    return shards;
  }

  /** Parses `host:port:weight name` or `/path:weight name`. The name is optional. */
  #shard(text: string, node: unknown): ShardSettings {
    if (text.startsWith("/")) return this.#unixShard(text, node);
    const [, hostPort = "", weight = "", name] = /^(\S+:\d+):(\d+)(?: ([^ ]*))?$/.exec(text) ?? [];
    if (hostPort === "")
      this.fields.fail(node, `'${text}' must be 'host:port:weight name' (the name is optional)`);
    const address = this.#address(hostPort, node);
    const defaultName = address.port === MEMCACHED_PORT ? hostPort.replace(/:\d+$/, "") : hostPort;
    return { name: name ?? defaultName, weight: this.#weight(weight, node), address };
  }

  #unixShard(text: string, node: unknown): ShardSettings {
    const [, path = "", weight = "", name] = /^(\/.*?):(\d+)(?: ([^ ]*))?$/.exec(text) ?? [];
    if (path === "") this.fields.fail(node, `'${text}' must be '/path:weight name' (the name is optional)`);
    if (this.fields.flag("redis_tls"))
      this.fields.fail(node, "'redis_tls' cannot be used with a Unix socket");
    // Twemproxy omits the port from the default name, but keeps the colon.
    return {
      name: name ?? `${path}:`,
      weight: this.#weight(weight, node),
      address: { host: "", port: 0, path },
    };
  }

  /** Parses `master:weight`, where `master` is the name known to Sentinel. The weight is optional. */
  #sentinelShard(text: string, node: unknown): ShardSettings {
    const [, master = "", weight = "1"] = /^([^\s:]+)(?::(\d+))?$/.exec(text) ?? [];
    if (master === "")
      this.fields.fail(
        node,
        `'${text}' must be a Sentinel master name with an optional weight, such as 'mymaster' or 'mymaster:2'`,
      );
    return { name: master, weight: this.#weight(weight, node), address: undefined };
  }

  #weight(text: string, node: unknown): number {
    const weight = Number(text);
    return weight >= 1 && weight <= MAX_SERVER_WEIGHT
      ? weight
      : this.fields.fail(node, `a weight must be between 1 and ${MAX_SERVER_WEIGHT}, not ${text}`);
  }
}
