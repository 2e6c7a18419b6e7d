// A guest book. `node app.js NAME` adds a guest, prints all guests, and searches for names that start with "Ad".
import { Redis } from "ioredis";
import { openServer } from "slotmesh";

const url = process.env.REDIS_URL ?? (await openServer({ dir: "./data/redis" })).url;
const redis = new Redis(url, { protocol: 2 });

// These keys have different hash slots, so on a cluster the transaction needs a pinned database.
const name = process.argv[2];
await redis.multi().rpush("guests", name).hset(`guest:${name}`, { name }).incr("visits").exec();
const visits = await redis.get("visits");

// Only the first run creates the index. It moves with the data.
if (visits === "1") await redis.call("FT.CREATE", "names", "PREFIX", 1, "guest:", "SCHEMA", "name", "TEXT");
const [matches] = await redis.call("FT.SEARCH", "names", "Ad*", "NOCONTENT");
const guests = await redis.lrange("guests", 0, -1);
console.log(`visit ${visits}: ${guests.join(", ")} (${matches} found)`);
redis.disconnect();
