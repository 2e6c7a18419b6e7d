// A sandboxed processor of BullMQ with a Redis client of its own.
const { Redis } = require("ioredis");

module.exports = ({ data: url }) => {
  const redis = new Redis(url);
  return redis.incr("visits").finally(() => redis.disconnect());
};
