// Data of every kind for the tests of `snapshot()` and `restore()`.
import type { NodeHandle, EmbeddedDeployment } from "../../../../src/embed/index.ts";

export const DEBUGGABLE = { "enable-debug-command": true };
export const LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 1 end)";
export const FAR_FUTURE_MS = 4_000_000_000_000;

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

export async function seed({ command }: EmbeddedDeployment): Promise<void> {
  for (const i of numbers(50)) await command("SET", `key:${i}`, i);
  await command("SET", "", "empty key", "PXAT", FAR_FUTURE_MS);
  await command("SET", Uint8Array.of(0, 255), "large ".repeat(100_000));
  await command("SETRANGE", "incompressible", 0, crypto.getRandomValues(new Uint8Array(65_536)));
  await command("RPUSH", "list", ...numbers(20_000));
  await command("SADD", "small set", 1, 2, 3);
  await command("SADD", "large set", ...numbers(20_000).map((i) => `member:${i}`));
  await command("ZADD", "zset", ...numbers(400));
  await command("HSET", "hash", "kept", 1, "expiring", 2);
  await command("HPEXPIREAT", "hash", FAR_FUTURE_MS, "FIELDS", 1, "expiring");
  await command("XADD", "stream", "1-1", "field", "value");
  await command("XGROUP", "CREATE", "stream", "group", 0);
  await command("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">");
  await command("JSON.SET", "document", "$", JSON.stringify({ numbers: numbers(20_000) }));
  await command("BF.MADD", "filter", ...numbers(300));
  await command("FUNCTION", "LOAD", LIBRARY);
}

/** Everything about a node that a snapshot covers, except settings. */
export const describeNode = ({ command }: NodeHandle): Promise<unknown> =>
  Promise.all([
    command("DEBUG", "DIGEST"),
    command("DBSIZE"),
    command("FUNCTION", "LIST"),
    command("ACL", "LIST"),
  ]);

export const describeNodes = (nodes: readonly NodeHandle[]): Promise<unknown[]> =>
  Promise.all(nodes.map(describeNode));
