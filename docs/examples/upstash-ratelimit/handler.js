// The application: a serverless function that allows each API key a burst of three requests, then one per hour.
import { Ratelimit } from "@upstash/ratelimit";

/** In production, `redis` is `Redis.fromEnv()`. */
export function createHandler(redis) {
  const ratelimit = new Ratelimit({
    redis,
    limiter: Ratelimit.tokenBucket(1, "1 h", 3),
    timeout: 0, // never let a request pass because Redis is slow
  });
  return async (request) => {
    const { success } = await ratelimit.limit(request.headers.get("x-api-key") ?? "anonymous");
    return success ? new Response("Hello") : new Response("Too many requests", { status: 429 });
  };
}
