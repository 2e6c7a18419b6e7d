import { expect, test } from "bun:test";
import { parseRedisUrl } from "../../../src/embed/validation/redis-url.ts";

test.each([
  ["redis://Cache.Internal.", { host: "cache.internal", port: 6379, isTls: false, logins: [] }],
  [" rediss://redis_1:6380/2?family=0\r\n", { host: "redis_1", port: 6380, isTls: true }],
  ["valkeys://[fd00::1]:7000", { host: "fd00::1", port: 7000, isTls: true }],
  ["redis://[::1]", { host: "127.0.0.1" }],
  ["localhost:6380", { host: "127.0.0.1", port: 6380 }],
  ["6380", { host: "127.0.0.1", port: 6380 }],
  ["redis://cache?port=6380", { port: 6380 }],
  ["//cache:6380", { host: "cache", port: 6380 }],
  ["redis://:p%40ss@cache", { logins: [{ username: "default", password: "p@ss" }] }],
  ["redis://app:100%@cache", { logins: [{ username: "app", password: "100%" }] }],
  ["redis://cache?password=secret", { logins: [{ username: "default", password: "secret" }] }],
])("%j is read", (text, expected) => {
  expect(parseRedisUrl(text)).toMatchObject(expected);
});

test.each([
  "",
  "cache?port=x",
  "/run/redis.sock",
  "unix:///run/redis.sock",
  "http://cache",
  "cache:0",
  "cache:65536",
  "a:1,b:2",
  "redis://a,redis://b",
])("%j is invalid", (text) => expect(parseRedisUrl(text)).toBeUndefined());
