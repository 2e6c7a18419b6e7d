// The data that e0e89448 was the first release to store. Do not change it: the stored files would no longer match.
import { type Command, YEAR_2100_MS } from "../dataset.ts";

export const DIALECTS = ["redis", "valkey"] as const;

type Field = readonly [name: string, value: string, expiresAtMs: number];
const NO_EXPIRY = -1;

/** A listpack and a hashtable, each with expiring and permanent fields. */
export const HASHES: Readonly<Record<string, readonly Field[]>> = {
  "app:small": [
    ["later", "1", YEAR_2100_MS + 5000],
    ["permanent", "héllo", NO_EXPIRY],
    ["sooner", "", YEAR_2100_MS],
  ],
  "app:large": Array.from({ length: 20 }, (_, i) => [
    `f${i}`,
    `${i}`.padEnd(70, "."),
    i % 3 === 0 ? NO_EXPIRY : YEAR_2100_MS - i,
  ]),
};

export const hashCommands = (key: string, fields: readonly Field[]): readonly Command[] =>
  fields.map(([name, value, atMs]) =>
    atMs === NO_EXPIRY ? ["HSET", key, name, value] : ["HSETEX", key, "PXAT", atMs, "FIELDS", 1, name, value],
  );

/** Leaves one entry pending for a consumer, and one released. */
export const STREAM_COMMANDS: readonly Command[] = [
  ["XADD", "stream", "1-1", "item", "apple"],
  ["XADD", "stream", "2-1", "item", "pear"],
  ["XGROUP", "CREATE", "stream", "workers", 0],
  ["XREADGROUP", "GROUP", "workers", "ann", "STREAMS", "stream", ">"],
  ["XNACK", "stream", "workers", "FAIL", "IDS", 1, "2-1"],
];

export const USERS = {
  ops: ["on", ">ops-secret", "~*", "&*", "+@all"],
  app: [
    "on",
    ">old",
    ">pässword",
    "~app:*",
    "%R~shared:*",
    "&news",
    "+@read",
    "+@write",
    "+publish",
    "-flushall",
    "(~log:* +rpush)",
  ],
  retired: ["off", ">secret", "+@all"],
  default: ["off"],
} as const;

export const OPS = { username: "ops", password: "ops-secret" } as const;
export const USER_LINES = Object.entries(USERS).map(([name, rules]) => `user ${name} ${rules.join(" ")}`);

/** The flags of the stored TLS cluster. The other users exist only in the nodes' files. */
export const TLS_CLUSTER_FLAGS = [
  ..."--masters 1 --tls --json --cluster-node-timeout 60000".split(" "),
  `--${USER_LINES[0]}`,
  `--masteruser=${OPS.username}`,
  `--masterauth=${OPS.password}`,
];
