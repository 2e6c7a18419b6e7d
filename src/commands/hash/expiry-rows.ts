// Command table entries for hash field expiry, and for the other commands that take `FIELDS numfields …`.
import { engine } from "../../engine/exports.ts";
import { type Command, keyAt, withNotes } from "../family.ts";

const COMPLEXITY = "O(N) for N fields in the request.";
const FIELDS = "FIELDS fields(numfields:integer field...)";
const CONDITION = "[condition(NX | XX | GT | LT)]";
const TIMES =
  "EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | " +
  "PXAT unix-time-milliseconds:unix-time";

const writesFields = {
  arity: -6,
  flags: ["write", "fast"],
  keys: [keyAt(1, "RW", "update")],
  since: "7.4.0",
  complexity: COMPLEXITY,
} as const satisfies Partial<Command>;

const readsExpiry = {
  arity: -5,
  flags: ["readonly", "fast"],
  keys: [keyAt(1, "RO", "access")],
  since: "7.4.0",
  complexity: COMPLEXITY,
  syntax: `key ${FIELDS}`,
} as const satisfies Partial<Command>;

export const fieldExpiryRows: readonly Command[] = [
  {
    ...writesFields,
    name: "hexpire",
    expiry: "other",
    replicaFeature: "fieldExpiry",
    summary: "Sets the time to live of hash fields in seconds.",
    syntax: `key seconds:integer ${CONDITION} ${FIELDS}`,
    run: engine.hexpire,
  },
  {
    ...writesFields,
    name: "hexpireat",
    expiry: "other",
    replicaFeature: "fieldExpiry",
    summary: "Sets the expiry of hash fields as a Unix time in seconds.",
    syntax: `key unix-time-seconds:unix-time ${CONDITION} ${FIELDS}`,
    run: engine.hexpireat,
  },
  {
    ...readsExpiry,
    name: "hexpiretime",
    summary: "Returns the expiry of hash fields as a Unix time in seconds.",
    run: engine.hexpiretime,
  },
  {
    ...writesFields,
    name: "hgetdel",
    arity: -5,
    keys: [keyAt(1, "RW", "access", "delete")],
    since: "8.0.0",
    summary: "Returns the values of hash fields and deletes the fields.",
    syntax: `key ${FIELDS}`,
    run: engine.hgetdel,
  },
  {
    ...writesFields,
    name: "hgetex",
    expiry: "option",
    replicaFeature: "fieldExpiry",
    arity: -5,
    keys: [
      withNotes(
        keyAt(1, "RW", "access", "update"),
        "The command can change an expiry time, which counts as an update.",
      ),
    ],
    since: "8.0.0",
    summary: "Returns the values of hash fields, and optionally changes their expiry.",
    syntax: `key [expiration(${TIMES} | PERSIST)] ${FIELDS}`,
    run: engine.hgetex,
  },
  {
    ...writesFields,
    name: "hpersist",
    arity: -5,
    summary: "Removes the expiry of hash fields.",
    syntax: `key ${FIELDS}`,
    run: engine.hpersist,
  },
  {
    ...writesFields,
    name: "hpexpire",
    expiry: "other",
    replicaFeature: "fieldExpiry",
    summary: "Sets the time to live of hash fields in milliseconds.",
    syntax: `key milliseconds:integer ${CONDITION} ${FIELDS}`,
    run: engine.hpexpire,
  },
  {
    ...writesFields,
    name: "hpexpireat",
    expiry: "absolute",
    replicaFeature: "fieldExpiry",
    summary: "Sets the expiry of hash fields as a Unix time in milliseconds.",
    syntax: `key unix-time-milliseconds:unix-time ${CONDITION} ${FIELDS}`,
    run: engine.hpexpireat,
  },
  {
    ...readsExpiry,
    name: "hpexpiretime",
    summary: "Returns the expiry of hash fields as a Unix time in milliseconds.",
    run: engine.hpexpiretime,
  },
  {
    ...readsExpiry,
    name: "hpttl",
    tips: ["nondeterministic_output"],
    summary: "Returns the time to live of hash fields in milliseconds.",
    run: engine.hpttl,
  },
  {
    ...writesFields,
    name: "hsetex",
    expiry: "option",
    replicaFeature: "hsetex",
    flags: ["write", "denyoom", "fast"],
    since: "8.0.0",
    complexity: "O(N) for N fields in the request.",
    summary: "Sets hash fields and their expiry. Also accepts Valkey's NX and XX for the key.",
    syntax:
      `key [condition(FNX | FXX)] [expiration(${TIMES} | KEEPTTL)] ` +
      "FIELDS fields(numfields:integer data(field value)...)",
    run: engine.hsetex,
  },
  {
    ...readsExpiry,
    name: "httl",
    tips: ["nondeterministic_output"],
    summary: "Returns the time to live of hash fields in seconds.",
    run: engine.httl,
  },
];
