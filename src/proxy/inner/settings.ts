// The settings of a pool whose clients run in its own process: the HTTP API, `command()` and the dashboard's console.
import { DEFAULT_USER, unrestrictedRules } from "../../acl/users.ts";
import { ACL_ENVIRONMENT } from "../config/acl-environment.ts";
import type { PoolSettings } from "../config/settings.ts";

/** Such a pool never listens, and leaves permissions to the servers. */
export const innerPoolSettings = (name: string): PoolSettings => ({
  name,
  listen: { host: "", port: 0, mode: 0, backlog: 0, isShared: false },
  spread: { hash: "fnv1a_64", distribution: "modula", hashTag: "" },
  shards: [],
  sentinels: [],
  sentinelUser: "",
  sentinelPassword: "",
  cluster: [],
  readFrom: "master",
  user: "",
  password: "",
  users: new Map([[DEFAULT_USER, unrestrictedRules(ACL_ENVIRONMENT, "")]]),
  database: 0,
  workerCount: 1,
  statsPort: 0,
  maxClients: 0,
  inputLimitBytes: Infinity,
  outputLimitBytes: Infinity,
  timeoutMs: 0,
  preconnects: false,
  keepsAlive: false,
  connectionCount: 1,
  ejectsShards: false,
  failureLimit: 1,
  retryAfterMs: 0,
  fansOut: true,
  isProtected: false,
  listenerTls: undefined,
  shardTls: undefined,
  sentinelTls: undefined,
});
