// A guest book. `node app.js NAME` adds a guest, and prints all guests.
import { Redis } from "ioredis";
import { openServer } from "slotmesh";

const url = process.env.REDIS_URL ?? (await openServer({ dir: "./data/redis" })).url;
const redis = new Redis(url);

// These keys have different hash slots, so on a cluster the transaction needs a pinned database.
await redis.multi().rpush("guests", process.argv[2]).incr("visits").exec();
const guests = await redis.lrange("guests", 0, -1);
console.log(`visit ${await redis.get("visits")}: ${guests.join(", ")}`);
redis.disconnect();
