// Tests MIGRATE between two standalone servers. Each scenario runs on two redis-servers, which give the
// expected result. It then runs on two slotmesh servers, and on one server of each kind in both directions.
// The scenarios cover every option, the order of the argument checks, and the keys and events on both servers
// afterwards.
//
// In the scripts, `a` is the source and `b` is the target. The script syntax is defined in
// ../harness/script-runner.ts.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { MigrationCluster } from "../harness/migration-cluster.ts";
import { ScriptRunner } from "../harness/script-runner.ts";

const scope = fileScope();
const UNUSED_PORT = await freePort();

const PAIRS = {
  "slotmesh to slotmesh": [startSubject, startSubject],
  "slotmesh to redis-server": [startSubject, startRedis],
  "redis-server to slotmesh": [startRedis, startSubject],
} as const;

const SCENARIOS: Readonly<Record<string, string | ((runner: ScriptRunner) => Promise<void>)>> = {
  "arguments are validated in the same order as in Redis": `
    a: migrate | migrate 127.0.0.1 $BP k 0 | migrate 127.0.0.1 $BP k 0 20000 nosuch | migrate 127.0.0.1 $BP k x 20000
    a: migrate 127.0.0.1 $BP k 0 x | migrate 127.0.0.1 $BP k x y | migrate 127.0.0.1 $BP k x y nosuch | migrate nosuch x k 0 0
    a: migrate 127.0.0.1 $BP k 0 20000 | migrate 127.0.0.1 $BP k -1 -1 | migrate 127.0.0.1 $BP k 99999999999999999999 1
    a: migrate 127.0.0.1 $BP k 0 99999999999999999999 | migrate 127.0.0.1 $BP k 0 20000 copy copy replace replace
    a: migrate 127.0.0.1 $BP k 0 20000 auth | migrate 127.0.0.1 $BP k 0 20000 auth2 | migrate 127.0.0.1 $BP k 0 20000 auth2 x
    a: migrate 127.0.0.1 $BP k 0 20000 keys x | migrate 127.0.0.1 $BP '' 0 20000 keys | migrate 127.0.0.1 $BP '' 0 20000
    a: migrate 127.0.0.1 $BP '' 0 20000 keys x y | migrate 127.0.0.1 $BP '' x 20000 keys x | migrate 127.0.0.1 $BP '' 0 20000 nosuch keys x
    a: migrate 127.0.0.1 $BP '' 0 20000 keys copy | migrate 127.0.0.1 $BP k 0 20000 COPY KEYS k | migrate 127.0.0.1 $BP k 0 1.5
    a: set k v | migrate 127.0.0.1 $BP k 0 20000 nosuch | migrate 127.0.0.1 $BP k x 20000 | exists k | migrate 127.0.0.1 $BP k 0 0x10
    a: migrate 127.0.0.1 $BP k 0 -5 | exists k
    b: get k | dbsize
    a: set copy 1 | set replace 2 | set keys 3 | migrate 127.0.0.1 $BP '' 0 20000 KeYs copy replace keys | dbsize
    b: mget copy replace keys`,
  "MIGRATE moves one or several keys and skips missing keys": `
    a: set k v | migrate 127.0.0.1 $BP k 0 20000 | exists k | migrate 127.0.0.1 $BP k 0 20000
    b: get k
    a: mset 1 a 2 b 3 c | migrate 127.0.0.1 $BP '' 0 20000 keys 1 9 2 8 3 | exists 1 2 3 | dbsize
    b: mget 1 2 3 8 9 | dbsize
    a: set 1 a | migrate 127.0.0.1 $BP '' 0 20000 replace keys 1 1 | dbsize
    a: set 1 a | migrate 127.0.0.1 $BP '' 0 20000 copy replace keys 1 1 1 | dbsize
    a: set '' empty | migrate 127.0.0.1 $BP '' 0 20000 | exists ''
    b: get ''`,
  "COPY and REPLACE control what happens to existing keys": `
    a: mset 1 a 2 b 3 c
    b: mset 2 old
    a: migrate 127.0.0.1 $BP 2 0 20000 | get 2 | migrate 127.0.0.1 $BP 2 0 20000 copy | migrate 127.0.0.1 $BP 1 0 20000 copy | mget 1 2 3
    b: mget 1 2 3
    a: migrate 127.0.0.1 $BP 2 0 20000 copy replace | mget 1 2 3
    b: mget 1 2 3 | set 2 old | del 1
    a: migrate 127.0.0.1 $BP '' 0 20000 keys 1 2 3 | mget 1 2 3
    b: mget 1 2 3
    a: set 1 again | set 3 again | migrate 127.0.0.1 $BP '' 0 20000 copy keys 2 1 3 | migrate 127.0.0.1 $BP '' 0 20000 replace keys 2 1 3 | dbsize
    b: mget 1 2 3`,
  "MIGRATE selects the destination database": `
    a: set m v | migrate 127.0.0.1 $BP m -1 20000 copy | migrate 127.0.0.1 $BP m -1 20000 copy | del m
    b: del m
    a: set k zero | select 3 | set k three | migrate 127.0.0.1 $BP k 5 20000 | exists k | select 0 | get k
    b: exists k | select 5 | get k | select 0
    a: migrate 127.0.0.1 $BP k 99 20000 | get k | migrate 127.0.0.1 $BP k 0 20000 copy
    a: migrate 127.0.0.1 $BP '' 99 20000 keys k x | set k2 x | migrate 127.0.0.1 $BP '' 99 20000 keys k k2 | dbsize
    a: migrate 127.0.0.1 $BP k 1 20000 copy | migrate 127.0.0.1 $BP k 1 20000 copy | migrate 127.0.0.1 $BP k 2 20000 copy
    a: migrate 127.0.0.1 $BP k 2 20000 copy replace | migrate 127.0.0.1 $BP k 1 20000
    b: get k | select 1 | get k | select 2 | get k`,
  "the TTL is migrated with the key": `
    a: debug set-active-expire 0 | set k v ex 1000 | set p v | set past v px 1 | debug sleep 0.01 | migrate 127.0.0.1 $BP '' 0 20000 keys k p past | dbsize
    b: expire k 100 gt | expire k 2000 lt | ttl p | exists past | dbsize
    a: set k v pxat 99999999999999 | migrate 127.0.0.1 $BP k 0 20000 replace
    b: object encoding k | persist k | persist k | ttl k
    a: debug set-active-expire 1`,
  "AUTH and AUTH2 authenticate to a target that requires a password": `
    b: config set requirepass secret | auth secret
    a: set k v | migrate 127.0.0.1 $BP k 0 20000 | migrate 127.0.0.1 $BP k 0 20000 auth wrong | migrate 127.0.0.1 $BP k 7 20000 auth wrong | exists k
    a: migrate 127.0.0.1 $BP k 0 20000 auth secret | exists k | set k2 v | migrate 127.0.0.1 $BP k2 0 20000 auth2 default secret | exists k2
    a: set k3 v | migrate 127.0.0.1 $BP k3 0 20000 auth2 nobody secret | migrate 127.0.0.1 $BP k3 0 20000 auth2 default wrong
    a: migrate 127.0.0.1 $BP k3 0 20000 auth2 default wrong auth secret | migrate 127.0.0.1 $BP k3 0 20000 auth x auth secret copy
    a: migrate 127.0.0.1 $BP k3 0 20000 copy replace
    b: config set requirepass '' | mget k k2 k3
    a: migrate 127.0.0.1 $BP k3 0 20000 replace auth secret | set k4 v | migrate 127.0.0.1 $BP k4 0 20000 auth2 default x | exists k3 k4`,
  "MIGRATE of a missing key works inside a transaction": `
    a: multi | migrate 127.0.0.1 $BP k 0 20000 | migrate 127.0.0.1 $BP k 0 | exec | multi | migrate 127.0.0.1 $BP k x y | exec`,
  "MIGRATE fails if the target is unreachable or its address is invalid": `
    a: set k v | migrate 127.0.0.1 ${UNUSED_PORT} k 0 20000 | migrate 127.0.0.1 0 k 0 20000 | migrate 127.0.0.1 x k 0 20000
    a: migrate '' $BP k 0 20000 | migrate 127.0.0.1 '' k 0 20000 | exists k`,
  "MIGRATE triggers WATCH and keyspace notifications on both servers": `
    a: mset k v l v | config set notify-keyspace-events KEA
    b: config set notify-keyspace-events KEA
    a2: psubscribe __key*
    b2: psubscribe __key*
    a3: watch k
    a4: watch m
    b3: watch k
    a: migrate 127.0.0.1 $BP '' 0 20000 keys k l m
    a2? 4
    b2? 4
    a3: multi | ping | exec
    a4: multi | ping | exec
    b3: multi | ping | exec
    a: set k v | migrate 127.0.0.1 $BP k 0 20000 copy replace
    a2? 2
    b2? 2
    a: del k | migrate 127.0.0.1 $BP k 0 20000
    a2? 2
    a: config set notify-keyspace-events ''
    b: config set notify-keyspace-events ''`,
  "MIGRATE sends invalidations to tracking clients": `
    a: mset k v l v
    a2- hello 3
    b2- hello 3
    a3- hello 3
    a2: client tracking on | mget k l | get m
    b2: client tracking on bcast prefix k
    a3: client tracking on | get l
    a: migrate 127.0.0.1 $BP '' 0 20000 keys k l m
    a2? 2
    b2? 1
    a3: migrate 127.0.0.1 $BP l 0 20000 | mset l 1 | get l | migrate 127.0.0.1 $BP l 0 20000 replace
    a3? 1
    b2: get l`,
  "COMMAND GETKEYS finds the keys of MIGRATE": `
    a: command getkeys migrate 127.0.0.1 1 k 0 1 | command getkeys migrate 127.0.0.1 1 '' 0 1 keys x y | command getkeys migrate 127.0.0.1 1 '' 0 1
    a: command getkeys migrate 127.0.0.1 1 '' 0 1 copy replace auth keys keys x | command getkeys migrate 127.0.0.1 1 k 0 1 auth keys
    a: command getkeys migrate 127.0.0.1 1 '' 0 1 auth2 keys keys keys keys | command getkeys migrate 127.0.0.1 1 k 0 1 keys x
    a: command getkeys migrate 127.0.0.1 1 '' 0 1 keys | command getkeys migrate 127.0.0.1 1 k 0 | command getkeysandflags migrate 127.0.0.1 1 '' 0 1 keys x y
    a: command info migrate restore-asking asking | command count x`,
  "INFO counts MIGRATE calls and errors": `
    a: config resetstat | migrate 127.0.0.1 $BP k 0 20000 | migrate 127.0.0.1 $BP k x 20000 | set k v | migrate 127.0.0.1 $BP k 0 20000 replace
    a: migrate 127.0.0.1 ${UNUSED_PORT} k 0 20000 | set k v | migrate 127.0.0.1 $BP k 0 20000 | migrate 127.0.0.1 $BP k | migrate 127.0.0.1 ${UNUSED_PORT} k 0 20000`,
};

/**
 * Runs a scenario and returns its transcript: the requests and replies of all connections, and the source's
 * counters.
 */
async function runScenario(
  cluster: MigrationCluster,
  protocol: 2 | 3,
  scenario: string | ((runner: ScriptRunner) => Promise<void>),
) {
  await cluster.flushAll();
  await cluster.link("a").ok("CONFIG", "RESETSTAT");
  const runner = new ScriptRunner(cluster, protocol);
  try {
    if (typeof scenario === "string") await runner.play(scenario);
    else await scenario(runner);
    runner.record(await counters(cluster));
  } catch (error) {
    throw new Error(`${String(error)}\ntranscript so far:\n${runner.transcript.slice(-30).join("\n")}`, {
      cause: error,
    });
  }
  return runner.end();
}

/** Returns the source's INFO counters that do not depend on timing or randomness. */
async function counters(cluster: MigrationCluster): Promise<string> {
  const text = await cluster.link("a").text("INFO", "everything");
  const counted =
    /^(?:cmdstat_migrate|errorstat_|migrate_cached_sockets|expired_keys|keyspace_(?:hits|misses))/;
  return text
    .split("\r\n")
    .filter((line) => counted.test(line))
    .map((line) => line.replaceAll(/usec=\d+,usec_per_call=[\d.]+,|,slowlog_count=.*/g, ""))
    .toSorted()
    .join("\n");
}

let reference: MigrationCluster | undefined;
beforeAll(async () => {
  reference = await MigrationCluster.alone(scope, [startRedis, startRedis]);
}, 60_000);

for (const [pair, starts] of Object.entries(PAIRS)) {
  describe(pair, () => {
    let subject: MigrationCluster | undefined;
    beforeAll(async () => {
      subject = await MigrationCluster.alone(scope, starts);
    }, 60_000);

    for (const [name, scenario] of Object.entries(SCENARIOS)) {
      for (const protocol of [2, 3] as const) {
        test(`${name}, RESP${protocol}`, async () => {
          const theirs = await runScenario(reference!, protocol, scenario);
          const ours = await runScenario(subject!, protocol, scenario);
          expect(ours).toEqual([...theirs]);
        });
      }
    }
  });
}
