// Compares the metadata and the key extraction of the commands that Redis 7.0 lacks with Redis 8.8, or with
// Valkey 9.1 if only Valkey has the command.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { seeded } from "../../support/random.ts";
import { plain, type Plain } from "../../support/resp.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { factsOf } from "../harness/command-facts.ts";
import { newerRows, redis70Rows, WIDENED_COMMANDS } from "../harness/rows-by-version.ts";

const WORDS = ["a", "b", "c", "1", "2", "3", "0", "-1", "FIELDS", "IFEQ", "EX", ""];

const WIDENED_BY_VALKEY: ReadonlySet<string> = new Set(["cluster|replicate"]);

/** The COMMAND INFO of the commands that differ from Redis 8.8 on purpose. */
const EXCEPTIONS: Readonly<Record<string, Plain[]>> = {
  // Each server has its own protocol behind this command.
  "cluster|syncslots": ["cluster|syncslots", -3, ["admin", "stale", "no_async_loading"], 0, 0, 0, ["@admin", "@slow", "@dangerous"], [], []],
  // Only slotmesh has this command.
  "cluster|recover": ["cluster|recover", -3, ["admin", "stale", "no_async_loading"], 0, 0, 0, ["@admin", "@slow", "@dangerous"], [], []],
  // As in Redis 7.2. With @blocking, existing ACL rules would grant or deny the command differently.
  waitaof: ["waitaof", 4, ["noscript"], 0, 0, 0, ["@slow", "@connection"], ["request_policy:all_shards", "response_policy:agg_min"], []],
}; // prettier-ignore

/** Returns a command's COMMAND INFO without the subcommands, or undefined if the server lacks the command. */
async function infoOf(client: Client, name: string): Promise<Plain[] | undefined> {
  const { value } = await client.reply("COMMAND", "INFO", name);
  const [info] = plain(factsOf(value)) as [Plain[] | null];
  return info?.slice(0, -1);
}

describe.skipIf(!PEERS.every(hasPeer))("commands newer than Redis 7.0", () => {
  const scope = fileScope();
  let ours: Client;
  let redis: Client;
  let valkey: Client;
  beforeAll(async () => {
    ours = await (await startSlotmesh(scope, { "compat-version": 8 })).connect();
    redis = await (await startPeer(scope, "redis")).connect();
    valkey = await (await startPeer(scope, "valkey")).connect();
  });
  const peerWith = async (name: string): Promise<Client> =>
    WIDENED_BY_VALKEY.has(name) || (await infoOf(redis, name)) === undefined ? valkey : redis;

  const widenedRows = redis70Rows.filter(({ fullName }) => WIDENED_COMMANDS.has(fullName));
  // No peer has the commands of Redis 8.10.
  const comparableRows = newerRows.filter(({ command }) => command.since !== "8.10.0");
  for (const { fullName, command } of [...comparableRows, ...widenedRows]) {
    test(`COMMAND INFO ${fullName}`, async () => {
      const expected = EXCEPTIONS[fullName] ?? (await infoOf(await peerWith(fullName), fullName));
      expect(await infoOf(ours, fullName)).toEqual(expected);
    });

    if (command.keys === undefined) continue;
    test(`COMMAND GETKEYSANDFLAGS ${fullName}`, () =>
      seeded(async (random) => {
        const theirs = await peerWith(fullName);
        for (let round = 0; round < 60; round++) {
          const length = Math.abs(command.arity) + random.between(-1, 3);
          const args = Array.from({ length }, () => random.pick(WORDS));
          const request = ["COMMAND", "GETKEYSANDFLAGS", ...fullName.split("|"), ...args];
          expect(await ours.ask(...request), request.join(" ")).toEqual(await theirs.ask(...request));
        }
      }));
  }
});
