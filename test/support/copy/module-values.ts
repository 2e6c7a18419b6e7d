// JSON documents and Bloom filters for the tests of persistence, replication, migration and copies.
import type { Argument, Plain } from "../resp.ts";

interface Requester {
  must(...request: Argument[]): Promise<Plain>;
}

const EXPIRE_AT_MS = 4_000_000_000_000;
const items = (count: number): string[] => Array.from({ length: count }, (_, i) => `item ${i}`);
/** Spans several chunks of an RDB, even when it is compressed. */
const LARGE_DOCUMENT = JSON.stringify(items(8000).map((name, i) => ({ name, hash: Math.sin(i) })));

/** The keys are in several slots. */
export const MODULE_WRITES: readonly (readonly Argument[])[] = [
  ["JSON.SET", "doc", "$", '{"z":9223372036854775807,"2":[1.0,null,"é\\n"],"n":1,"a":{}}'],
  ["JSON.SET", "scalar", "$", '"text"'],
  ["JSON.SET", "large", "$", LARGE_DOCUMENT],
  ["PEXPIREAT", "doc", EXPIRE_AT_MS],
  ["BF.RESERVE", "scaled", "0.01", 4],
  ["BF.MADD", "scaled", ...items(40)],
  ["BF.RESERVE", "sparse", "0.001", 200_000],
  ["BF.ADD", "sparse", "one"],
  ["PEXPIREAT", "sparse", EXPIRE_AT_MS],
  ["SET", "plain", "v"],
];
export const MODULE_KEYS = ["doc", "scalar", "large", "scaled", "sparse", "plain"] as const;

/** Changes the values of MODULE_WRITES. Most of these writes depend on the earlier value. */
export const MODULE_UPDATES: readonly (readonly Argument[])[] = [
  ["JSON.NUMINCRBY", "doc", "$.n", 2],
  ["JSON.ARRAPPEND", "doc", '$["2"]', "true"],
  ["JSON.DEL", "doc", "$.z"],
  ["JSON.SET", "large", "$[7].name", '"changed"'],
  ["JSON.MSET", "scalar", "$", "[1]"],
  ["BF.MADD", "scaled", "later", "latest"],
];

export async function writeAll(server: Requester, requests = MODULE_WRITES): Promise<void> {
  for (const request of requests) await server.must(...request);
}

/** Returns the type, the expiry time and a hash of the serialized value of each key of MODULE_WRITES. */
export async function readModuleValues(server: Requester): Promise<string[]> {
  const describe = async (key: string): Promise<string> => {
    const [type, expiry, payload] = await Promise.all(
      ["TYPE", "PEXPIRETIME", "DUMP"].map((command) => server.must(command, key)),
    );
    return `${key} ${String(type)} ${String(expiry)} ${Bun.hash(String(payload))}`;
  };
  return Promise.all(MODULE_KEYS.map(describe));
}
