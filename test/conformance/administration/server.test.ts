// Compares slotmesh with redis-server on random server commands: CONFIG, INFO, FLUSHALL, MEMORY, SLOWLOG,
// DEBUG, LATENCY and others.
import type { Client } from "../../support/client.ts";
import { Random } from "../../support/random.ts";
import { plain, type Argument, type Reply } from "../../support/resp.ts";
import { conformance } from "../harness/conformance.ts";
import { sameBytes, sameObject, sameShape } from "../harness/compare.ts";
import type { Compare, Step } from "../harness/step.ts";
import { integer, key, mangle, mixCase, value } from "../harness/values.ts";

/**
 * Directives that have Redis's defaults, ranges and error messages, and that can be changed during the test.
 * cluster-announce-ip is excluded, because slotmesh rejects values that nodes.conf cannot store.
 */
const DIRECTIVES = [
  "timeout", "tcp-keepalive", "hz", "active-expire-effort", "slowlog-max-len", "slowlog-log-slower-than", "loglevel",
  "latency-tracking", "latency-tracking-info-percentiles", "repl-backlog-ttl", "repl-timeout", "repl-backlog-size",
  "repl-ping-replica-period", "repl-ping-slave-period", "repl-diskless-sync-delay", "replica-priority",
  "slave-priority", "replica-announced", "replica-announce-ip", "replica-announce-port", "slave-announce-ip",
  "cluster-node-timeout", "cluster-migration-barrier", "cluster-require-full-coverage",
  "cluster-announce-hostname", "cluster-announce-port", "cluster-preferred-endpoint-type", "masterauth",
  "cluster-allow-reads-when-down", "cluster-replica-validity-factor",
  "client-output-buffer-limit", "client-query-buffer-limit", "proto-max-bulk-len", "maxclients", "protected-mode",
] as const; // prettier-ignore

/** A mix of valid and invalid directive values. */
const VALUES = [
  "", "yes", "NO", "maybe", "0", "1", "10", "-1", "500", "65536", "99999", "1.5", "0x10", "010", " 1", "1kb", "2MB",
  "1 gb", "3k", "5%", "9223372036854775807", "9223372036854775808", "-9223372036854775809", "notice", "DEBUG", "ip",
  "hostname", "50 99.9", "101", "a b", "normal 0 0 0", "replica 1mb 1kb 10", "slave 2gb 1gb 60 pubsub 1 2 3",
  "normal 1", "master 1 1 1", "normal -1 0 0", "a_b", "node-1.example",
] as const; // prettier-ignore

/**
 * Directives whose valid values could disconnect the test's own client. These directives are only given
 * invalid values.
 */
const DANGEROUS = new Set([
  "timeout",
  "maxclients",
  "client-query-buffer-limit",
  "proto-max-bulk-len",
  "protected-mode",
]);
const SAFE_FOR_DANGEROUS = ["maybe", "-1", "1.5", "x", "9223372036854775808"] as const;

/** Requires the same name-value pairs in any order, as a RESP3 map or a flat RESP2 array. */
const samePairs: Compare = (theirs, ours) => {
  const [a, b] = [pairsOf(theirs), pairsOf(ours)];
  if (a === undefined || b === undefined) return sameBytes(theirs, ours);
  return theirs.value.kind === ours.value.kind && a === b ? undefined : "the name-value pairs differ";
};

function pairsOf({ value: reply }: Reply): string | undefined {
  const pairs: unknown[][] = [];
  if (reply.kind === "map") for (const [name, item] of reply.pairs) pairs.push([plain(name), plain(item)]);
  else if (reply.kind !== "array") return undefined;
  else for (let i = 0; i < reply.items.length; i += 2) pairs.push(reply.items.slice(i, i + 2).map(plain));
  return JSON.stringify(pairs.map((pair) => JSON.stringify(pair)).toSorted());
}

/**
 * Returns the values to try for a directive. Redis accepts an announced IP address that contains a space, and
 * slotmesh rejects it.
 */
const valuesFor = (name: string): readonly string[] =>
  name.endsWith("-announce-ip") ? VALUES.filter((text) => !text.includes(" ")) : VALUES;

function setting(random: Random): [string, string] {
  const name = random.pick(DIRECTIVES);
  // Avoid small output buffer limits for normal clients, which would disconnect the test's own client.
  const limits =
    name === "client-output-buffer-limit"
      ? VALUES.filter((text) => !/normal -?[1-9]/.test(text))
      : valuesFor(name);
  return [mixCase(random, name), random.pick(DANGEROUS.has(name) ? SAFE_FOR_DANGEROUS : limits)];
}

/** The patterns match no directive that only one server lists. */
function configStep(random: Random): readonly [readonly Argument[], Compare?] {
  return random.weighted<readonly [readonly Argument[], Compare?]>([
    [20, () => [["CONFIG", "SET", ...setting(random)]]],
    [5, () => [["CONFIG", "SET", ...setting(random), ...setting(random)]]],
    [3, () => [["CONFIG", "SET", "hz", "10", random.pick(["nope", "hz", "port-x"]), "11"]]],
    [2, () => [["CONFIG", "SET", random.pick(["databases", "cluster-enabled", "dir", "logfile"]), "1"]]],
    [10, () => [["CONFIG", "GET", random.pick(DIRECTIVES)]]],
    [4, () => [["CONFIG", "GET", random.pick(["repl-[bdpt]*", "HZ", "slave-pri*", "*-percentiles", "nope", "cluster-announce-[i-p]*", "tcp-?eepalive"]), random.pick(DIRECTIVES)], samePairs]],
    [1, () => [["CONFIG", "RESETSTAT"]]],
    [1, () => [["CONFIG", "REWRITE"]]],
    [1, () => [["CONFIG", "NOSUCH"]]],
  ]); // prettier-ignore
}

/** Returns a test step that compares the section headers of INFO, in order. slotmesh has no Keysizes. */
function sections(...asked: string[]): Step {
  return {
    name: `INFO ${asked.join(" ")}`,
    find: async (client: Client) =>
      String(await client.ask("INFO", ...asked))
        .split("\r\n")
        .filter((line) => line.startsWith("#") && line !== "# Keysizes")
        .join(),
  };
}

function serverStep(random: Random): Step {
  if (random.chance(0.03)) {
    const asked = ["server", "ALL", "default", "everything", "nope", "Keyspace", "commandstats", "cluster"];
    return sections(...Array.from({ length: random.below(3) }, () => random.pick(asked)));
  }
  const [args, compare] = random.weighted<readonly [readonly Argument[], Compare?]>([
    [30, () => configStep(random)],
    [8, () => [["SET", key(random), value(random)]]],
    [4, () => [["DBSIZE"]]],
    [1, () => [[random.pick(["FLUSHALL", "FLUSHDB"]), ...random.pick([[], ["ASYNC"], ["sync"], ["NOW"], ["SYNC", "ASYNC"]])]]],
    [2, () => [["TIME"], sameShape]],
    [3, () => [["MEMORY", "USAGE", key(random), ...random.pick([[], ["SAMPLES", integer(random)], ["SAMPLES"], ["X", "1"]])], sameShape]],
    [1, () => [["MEMORY", random.pick(["NOSUCH", "USAGE", ""])]]],
    [2, () => [["SLOWLOG", "GET", random.pick(["-2", "x", "0"]), ...random.pick([[], ["1"]])]]],
    [1, () => [["SLOWLOG", random.pick(["RESET", "NOSUCH"])]]],
    [3, () => [["DEBUG", random.pick(["OBJECT", "NOSUCH"]), key(random)], sameObject]],
    [1, () => [["DEBUG", "SLEEP", random.pick(["0", "x", "0.001"])]]],
    [2, () => [["DEBUG", "POPULATE", random.pick(["0", "2", "7", "-1", "x"]), ...random.pick([[], ["few"], ["few", "0"], ["short", "3"], ["long", "300"], ["long", "-1"], ["a", "1", "1"]])]]],
    [2, () => [["DEBUG", ...random.pick([["ERROR", "NOPE two\r\nlines"], ["ERROR"], ["LOG", "x"], ["LOG"], ["CHANGE-REPL-ID"], ["PAUSE-CRON", "0"], ["REPLICATE"], ["REPLICATE", "x"]])]]],
    [2, () => [["LATENCY", ...random.pick([["LATEST"], ["HISTORY", "x"], ["GRAPH", "x"], ["RESET"], ["RESET", "x"], ["NOSUCH"], ["HISTOGRAM", "nosuch"]])]]],
    [1, () => [["SHUTDOWN", ...random.pick([["ABORT"], ["ABORT", "NOW"], ["SAVE", "NOSAVE"], ["LATER"]])]]],
    [1, () => [["SWAPDB", random.pick(["0", "1", "x", "99"]), random.pick(["0", "1", "x", "-1"])]]],
    [1, () => [["LOLWUT", "VERSION", random.pick(["x", "1.5", "4", "5", "6"]), ...random.pick([[], ["20"], ["x"], ["1", "-1"], ["1", "x"], ["9", "2", "3"], ["9", "2", "x"], ["9", "2", "3", "x"]])]]],
  ]); // prettier-ignore
  const sent = compare === undefined ? mangleIfSafe(random, args) : args;
  return { args: sent, ...(compare === undefined ? {} : { compare }) };
}

/**
 * Randomly corrupts a request, except for commands where that is unsafe. For example, SHUTDOWN could lose its
 * invalid arguments and stop both servers, and LATENCY HISTOGRAM without arguments reports real timings.
 */
function mangleIfSafe(random: Random, args: readonly Argument[]): readonly Argument[] {
  const kept = ["SHUTDOWN", "CONFIG", "MEMORY", "SLOWLOG", "DEBUG", "LATENCY"];
  return kept.includes(String(args[0])) ? args : mangle(random, args);
}

conformance("server", serverStep);
