// Checks that the proxy maps keys to the same shards as Twemproxy. Twemproxy runs in front of fake shards.
// Each fake shard replies with its own index, which shows where Twemproxy sent a key.
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { Distribution, DISTRIBUTIONS } from "../../../src/proxy/routing/distribution.ts";
import { HASH_NAMES } from "../../../src/proxy/routing/hashes.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { fileScope } from "../../support/cleanup.ts";
import { hasNutcracker, poolText, startNutcracker } from "../../support/proxy/nutcracker.ts";
import { shardsOf, startShard } from "../../support/proxy/numbered-shards.ts";
import { freePorts } from "../../support/ports.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const md5 = (bytes: Uint8Array): Uint8Array => createHash("md5").update(bytes).digest();
const KEYS = repetitions(120, 100_000);

/**
 * Variants of the `servers` setting: with and without names (including non-ASCII ones), on TCP ports and Unix
 * sockets, and with small and large weights.
 */
const SERVERS: readonly ((addresses: readonly string[]) => readonly string[])[] = [
  ([a, b, c]) => [`${a}:1`, `${b}:1`, `${c}:1`],
  ([a, b, c, d]) => [`${a}:1 b`, `${b}:2 long-name`, `${c}:5 a`, `${d}:1 c0`],
  ([a, b, c, d]) => [`${a}:1 \u00fc\u00fc`, `${b}:1 zzz`, `${c}:1 \uffe6`, `${d}:1 ${"x".repeat(200)}`],
  ([a, b, c, d]) => [`${a}:100000`, `${b}:1`, `${c}:70001`, `${d}:4099`],
];

test.skipIf(!hasNutcracker).each(HASH_NAMES)(
  "the %s hash maps keys to the same shards as Twemproxy",
  async (hash) => {
    const ports = await freePorts(3);
    const addresses = [...ports.map((port) => `127.0.0.1:${port}`), join(tempDir(scope), "shard.sock")];
    for (const [i, address] of addresses.entries()) await startShard(scope, ports[i] ?? address, i);
    const settings = ["ketama", "modula"].flatMap((distribution) =>
      SERVERS.flatMap((linesOf) => {
        const pool = { hash, distribution, servers: linesOf(addresses) };
        return [pool, { ...pool, hash_tag: "{}" }];
      }),
    );
    const { ports: proxies } = await startNutcracker(scope, settings);
    await seeded(async (random) => {
      const keys = Array.from({ length: KEYS }, (_, i) => {
        const length = 1 + (i % 40);
        const bytes = Uint8Array.from({ length }, () => random.below(256));
        return i % 5 === 0
          ? Buffer.from(`{${i % 90}}${bytes[0]}`)
          : i % 3 === 0
            ? Buffer.from(`key:${i}`)
            : bytes;
      });
      for (const [i, pool] of settings.entries()) {
        const [read] = readSettings(poolText("pool", { listen: "127.0.0.1:1", ...pool }), "proxy.yml");
        const ours = new Distribution(read!.shards, read!.spread, md5, Math.random);
        const theirs = await shardsOf(proxies[i]!, keys);
        expect(
          keys.map((key) => ours.shardOf(key, 0, key.length)),
          JSON.stringify(pool),
        ).toEqual(theirs);
      }
    });
  },
);

test("the random distribution uses all shards", () => {
  const shards = ["a", "b", "c"].map((name) => ({ name, weight: 1 }));
  let n = 0;
  const spread = { distribution: DISTRIBUTIONS[2], hash: "md5", hashTag: "" } as const;
  const random = new Distribution(
    shards,
    spread,
    () => new Uint8Array(16),
    () => (n++ % 3) / 3,
  );
  expect([0, 0, 0].map(() => random.shardOf(new Uint8Array(1), 0, 1)).toSorted()).toEqual([0, 1, 2]);
});
