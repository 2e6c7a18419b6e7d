// Compares a slotmesh Sentinel with a Redis Sentinel that monitors the same master: the replies to the same
// commands, the command table and the INFO fields.
import { beforeAll, describe, expect, test } from "bun:test";
import type { CommandSpec } from "../../../src/commands/row.ts";
import { parseSyntax } from "../../../src/commands/syntax.ts";
import { sentinelTable } from "../../../src/sentinel/commands/rows.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { codeSpans, firstFormula } from "../../support/commands/prose.ts";
import { redisFamilies } from "../../support/commands/redis-rows.ts";
import { peerProgram } from "../../support/peers.ts";
import { freePort } from "../../support/ports.ts";
import { plain, printable, printRequest } from "../../support/resp.ts";
import { start, startRedis, type Server } from "../../support/servers.ts";
import { MASTER, redisSentinel, startSentinel } from "../../support/replication/sentinels.ts";

const scope = fileScope();
let master: Server;
let sentinels: Server[];
let clients: Client[];

beforeAll(async () => {
  master = await startRedis(scope);
  const lines = [
    `sentinel monitor ${MASTER} 127.0.0.1 ${master.port} 2`,
    `sentinel parallel-syncs ${MASTER} 3`,
  ];
  const judge = redisSentinel(scope, peerProgram("redis", "server"));
  sentinels = await Promise.all([
    start(scope, "redis-sentinel", [judge], { bind: "127.0.0.1" }, { config: lines }),
    startSentinel(scope, "slotmesh", lines),
  ]);
  clients = await Promise.all(sentinels.map((sentinel) => sentinel.connect()));
  for (const client of clients) {
    await eventually(
      async () =>
        printable((await client.reply("SENTINEL", "SENTINELS", MASTER)).raw).includes(
          "$8\\r\\nsentinel\\r\\n",
        ),
      "the sentinels have discovered each other",
    );
  }
});

/** Masks the times, IDs and ports in a reply, which differ between any two Sentinels. */
function comparable(text: string): string {
  return text
    .replaceAll(/[0-9a-f]{40}/g, "ID")
    .replaceAll(
      /(\$\d+\\r\\n(?:last-[a-z-]+|info-refresh|role-reported-time|link-pending-commands)\\r\\n)\$\d+\\r\\n\d+/g,
      "$1TIME",
    )
    .replaceAll(/\$\d+\\r\\n(master|sentinel)(,disconnected)?(?=\\r)/g, "$1") // a link may be reconnecting
    .replaceAll(/(\$2\\r\\nid\\r\\n):\d+/g, "$1ID")
    .replaceAll(/127\.0\.0\.1:\d+/g, "ADDRESS")
    .replaceAll(/(\$4\\r\\nport\\r\\n)\$\d+\\r\\n\d+/g, "$1PORT");
}

/** The pattern `*-*` matches every global option but `loglevel`, which slotmesh lacks. */
const REQUESTS = `
PING | PING x | ROLE | GET a | QUITT | ECHO a | SUBSCRIBE | PUBLISH x y | PUBLISH __sentinel__:hello nonsense
PUBLISH __sentinel__:hello 1,2,3,4,5,6,7,8 | COMMAND COUNT x | CLIENT GETNAME | CLIENT SETNAME me | CLIENT GETNAME
AUTH x | HELLO 4 | HELLO 2 | INFO nosuch | SHUTDOWN x | SENTINEL | SENTINEL NOSUCH | SENTINEL MASTER | SENTINEL MASTER nosuch
SENTINEL MASTER mymaster | SENTINEL MASTERS | SENTINEL MASTERS x | SENTINEL REPLICAS mymaster | SENTINEL SLAVES nosuch
SENTINEL SENTINELS mymaster | SENTINEL SENTINELS nosuch | SENTINEL GET-MASTER-ADDR-BY-NAME mymaster
SENTINEL GET-MASTER-ADDR-BY-NAME nosuch | SENTINEL MYID | SENTINEL MYID x | SENTINEL CKQUORUM mymaster
SENTINEL CKQUORUM nosuch | SENTINEL FAILOVER nosuch | SENTINEL FAILOVER mymaster | SENTINEL RESET nosuch*
SENTINEL PENDING-SCRIPTS | SENTINEL FLUSHCONFIG | SENTINEL FLUSHCONFIG x | SENTINEL INFO-CACHE | SENTINEL INFO-CACHE nosuch
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 * | SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 x * | SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 abc
SENTINEL SIMULATE-FAILURE | SENTINEL SIMULATE-FAILURE help | SENTINEL SIMULATE-FAILURE nosuch
SENTINEL SIMULATE-FAILURE crash-after-election CRASH-AFTER-PROMOTION | SENTINEL SIMULATE-FAILURE help
SENTINEL DEBUG | SENTINEL DEBUG info-period | SENTINEL DEBUG info-period x | SENTINEL DEBUG nosuch 1 | SENTINEL DEBUG info-period 0
SENTINEL DEBUG ASK-PERIOD 900 publish-period 1900 | SENTINEL DEBUG
SENTINEL SET mymaster | SENTINEL SET mymaster quorum | SENTINEL SET nosuch quorum 1 | SENTINEL SET mymaster nosuch 1
SENTINEL SET mymaster quorum x | SENTINEL SET mymaster quorum 0 | SENTINEL SET mymaster QUORUM 1 | SENTINEL SET mymaster quorum 2 nosuch
SENTINEL SET mymaster parallel-syncs 4 down-after-milliseconds 20000 | SENTINEL SET mymaster down-after-milliseconds -1
SENTINEL SET mymaster failover-timeout abc | SENTINEL SET mymaster notification-script /bin/true
SENTINEL SET mymaster client-reconfig-script /nosuch | SENTINEL SET mymaster rename-command ping
SENTINEL SET mymaster rename-command ECHO ECHOO | SENTINEL SET mymaster rename-command ECHO ECHO
SENTINEL SET mymaster master-reboot-down-after-period 0 | SENTINEL SET mymaster master-reboot-down-after-period -1
SENTINEL SET mymaster auth-user '' | SENTINEL MASTER mymaster
SENTINEL CONFIG | SENTINEL CONFIG GET | SENTINEL CONFIG GET *-* | SENTINEL CONFIG GET ANNOUNCE* | SENTINEL CONFIG GET nosuch
SENTINEL CONFIG GET sentinel-user announce* announce-ip | SENTINEL CONFIG SET announce-port | SENTINEL CONFIG NOSUCH x
SENTINEL CONFIG SET announce-hostnames yes announce-port x | SENTINEL CONFIG SET announce-port 0 announce-port 0
SENTINEL CONFIG SET announce-port 0 announce-ip | SENTINEL CONFIG SET announce-port 0 sentinel-user me | SENTINEL CONFIG GET *-*
SENTINEL CONFIG SET sentinel-user '' | SENTINEL CONFIG SET nosuch 1 | SENTINEL CONFIG SET announce-port x | SENTINEL CONFIG SET announce-port 70000
SENTINEL CONFIG SET resolve-hostnames maybe | SENTINEL CONFIG SET announce-hostnames YES | SENTINEL CONFIG SET announce-hostnames no
SENTINEL CONFIG GET *-* | SENTINEL MONITOR other 127.0.0.1 x 1 | SENTINEL MONITOR other 127.0.0.1 1 x | SENTINEL MONITOR other 127.0.0.1 1 0
SENTINEL MONITOR other nosuch.invalid 1 1 | SENTINEL MONITOR other 127.0.0.1 70000 1 | SENTINEL MONITOR mymaster 127.0.0.1 1 1
SENTINEL MONITOR other 127.0.0.1 ${await freePort()} 1 | SENTINEL REMOVE other | SENTINEL REMOVE other
`;

const requests = REQUESTS.split(/[|\n]/)
  .map((line) => line.trim())
  .filter(Boolean)
  .map((line) => line.split(/\s+/).map((word) => (word === "''" ? "" : word)));

test("every request gets the same reply as from Redis Sentinel", async () => {
  const differences: unknown[] = [];
  for (const request of requests) {
    const [theirs, ours] = await Promise.all(
      clients.map(async (client) => comparable(printable((await client.reply(...request)).raw, 100_000))),
    );
    if (ours !== theirs) differences.push({ request: printRequest(request), theirs, ours });
  }
  expect(differences).toEqual([]);
}, 60_000);

describe("the command table", () => {
  test("has every Redis Sentinel command, with the same metadata", async () => {
    const real = await sentinels[0]!.connect({ protocol: 3 });
    const namesOf = (commands: readonly { readonly name: string }[]): string[] =>
      commands.map(({ name }) => name).toSorted();
    const families = await redisFamilies(real);
    const theirs = families.flatMap(({ rows }) => rows);
    const ours = sentinelTable(() => {
      throw new Error("this test must not execute commands");
    }).commands.map(({ command }) => command);
    // Redis Sentinel accepts QUIT but does not list it in its command table.
    expect(namesOf(ours.filter(({ name }) => name !== "quit"))).toEqual(namesOf(theirs));
    for (const row of theirs) {
      const own = ours.find(({ name }) => name === row.name)!;
      expect(own.arity, row.name).toBe(row.arity);
      // A slotmesh sentinel has all subcommands of CLIENT.
      const shared = namesOf(own.subcommands ?? []).filter((name) => name !== "capa" && name !== "no-touch");
      expect(shared, row.name).toEqual(namesOf(row.subcommands ?? []));
      for (const sub of row.subcommands ?? []) {
        const metadataOf = ({
          arity,
          flags,
          since,
          complexity,
          syntax,
          deprecated,
        }: CommandSpec): unknown => ({
          arity,
          flags,
          since,
          complexity: complexity && firstFormula(complexity),
          syntax: syntax && parseSyntax(syntax, 0),
          deprecated: deprecated && [deprecated.since, codeSpans(deprecated.replacedBy)],
        });
        const mine = own.subcommands!.find(({ name }) => name === sub.name)!;
        expect(metadataOf(mine), `${row.name} ${sub.name}`).toEqual(metadataOf(sub));
      }
    }
  });
});

test("INFO has the same sections and Sentinel fields as in Redis Sentinel", async () => {
  const fields = await Promise.all(
    clients.map(async (client) => String(plain((await client.reply("INFO", "sentinel")).value))),
  );
  const names = (text: string): string[] => text.split("\r\n").map((line) => line.replace(/:.*/, ""));
  expect(names(fields[1]!)).toEqual(names(fields[0]!));
  const heads = await Promise.all(
    clients.map(async (client) => (await client.text("INFO")).match(/^# .*/gm)),
  );
  expect(heads[1]!).toEqual(heads[0]!);
});
