// redis-om needs its own release of node-redis, which is older than this repository's.
import { createRequire } from "node:module";
import type { RedisClientConnection } from "redis-om";

export const { createClient } = createRequire(import.meta.resolve("redis-om"))("redis") as {
  createClient: (options: object) => RedisClientConnection;
};
