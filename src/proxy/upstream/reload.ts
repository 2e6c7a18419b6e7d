// Decides whether a reload keeps a pool's shard set, and with it the connections that hold the state of clients.
import { DEFAULT_USER } from "../../acl/users.ts";
import type { PoolSettings } from "../config/settings.ts";

/** The settings that an open connection or the distribution of keys cannot adopt. */
function fixedPartOf(settings: PoolSettings): unknown {
  const { user, password, shardTls, database, cluster, shards, spread, sentinels, sentinelTls } = settings;
  const common = [user || "default", shardTls, database];
  if (cluster.length > 0) return common;
  // Without a password, a connection to an independent shard opens even if the shard requires a login.
  const { ejectsShards, connectionCount } = settings;
  return [common, password === "", shards, spread, sentinels, sentinelTls, ejectsShards, connectionCount];
}

/** Removing `redis_auth` can end the clients' login, so the connections that logged in with it must not stay. */
const opensAccess = (before: PoolSettings, next: PoolSettings): boolean =>
  before.password !== "" && next.password === "" && next.users.get(DEFAULT_USER)?.isPasswordless === true;

/** The seeds of a cluster are not compared, because other seeds may lead to the same cluster. */
export const canKeepShards = (before: PoolSettings, next: PoolSettings): boolean =>
  !opensAccess(before, next) && JSON.stringify(fixedPartOf(before)) === JSON.stringify(fixedPartOf(next));

export const hasChanged = (
  before: PoolSettings,
  next: PoolSettings,
  ...keys: (keyof PoolSettings)[]
): boolean => keys.some((key) => JSON.stringify(before[key]) !== JSON.stringify(next[key]));
