// Compares ACL with Redis: the rule language, the descriptions of users, and the permission checks.
import { beforeAll, expect, test } from "bun:test";
import { isModuleRule } from "../../../src/acl/peer-names.ts";
import { commandTable } from "../../../src/commands/families.ts";
import { aclCategories } from "../../../src/commands/row.ts";
import type { Command } from "../../../src/commands/family.ts";
import type { Row } from "../../../src/commands/table.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { judgedRows } from "../harness/judged-rows.ts";
import { mixCase } from "../harness/values.ts";

type Words = readonly string[];

/** Redis has these in @blocking. Here they are not, because a stored `+@blocking` would gain them. */
const WAITS = new Set(["wait", "waitaof"]);

const pair = useServerPair("alone");
let admins: Client[];
let rows: Row[];

beforeAll(async () => {
  admins = await connectBoth(3);
  rows = (await judgedRows(pair.servers.theirs)).filter(({ fullName }) => !WAITS.has(fullName));
});

/** Returns the replies, which are the same on both servers. */
async function expectSame(clients: Client[], requests: readonly Words[]): Promise<string[]> {
  const [theirs, ours] = await Promise.all(
    clients.map(async (client) =>
      (await client.pipeline(requests)).map(
        ({ raw }, i) => `${requests[i]!.join(" ")}: ${raw.toString("latin1")}`,
      ),
    ),
  );
  const differs = (_: string, i: number) => ours![i] !== theirs![i];
  expect(ours!.filter(differs)).toEqual(theirs!.filter(differs));
  return ours!;
}

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const split = (lines: readonly string[]): Words[] => lines.map((line) => line.split(" "));

/** The judge lacks the modules that add categories. */
const CATEGORIES = aclCategories.filter((name) => !isModuleRule(`+@${name}`));
const NAMES = ["a:1", "a:2", "b:1", "b", "a:*", "é", ""];
const PATTERNS = ["a:*", "b*", "?:1", "[ab]:2", "é", "b", "a:\\*", "?*"];
const HASH = new Bun.CryptoHasher("sha256").update("one").digest("hex");
const KEYWORDS = "allkeys resetkeys allchannels resetchannels allcommands nocommands +@all -@all ~* &*".split(
  " ",
);
const USER_RULES =
  `on off nopass resetpass reset clearselectors sanitize-payload skip-sanitize-payload >one >two <one
  <two #${HASH} !${HASH}`.split(/\s+/);
const ODD_RULES = [
  "", "bogus", "+", "-", "+@", "+@nosuch", "+nosuch", "+get|", "-select|0", "+config|nosuch", "+config|get|x", "+nosuch|x",
  "%X~a", "%RR~a", "%R", "~a b", "&a b", "#abc", `#${HASH.toUpperCase()}`, "!", "()", "(on)", "+get)", "((+get))", "~", "&",
]; // prettier-ignore

function selectorRule(random: Random): string {
  const sign = random.pick(["+", "+", "-"]);
  return random.weighted([
    [5, () => mixCase(random, `${sign}@${random.pick(CATEGORIES)}`)],
    [3, () => mixCase(random, sign + random.pick(rows).fullName)],
    [1, () => random.pick(["+select|0", "+get|A:1", "+get|a:1", "+publish|b", "-module", "+module|list"])],
    [5, () => random.pick(["~", "~", "%R~", "%W~", "%rw~"]) + random.pick(PATTERNS)],
    [2, () => `&${random.pick(PATTERNS)}`],
    [2, () => mixCase(random, random.pick(KEYWORDS))],
  ]);
}

function permissionRules(random: Random): string[] {
  if (random.chance(0.85)) return [selectorRule(random)];
  const selector = `(${times(random.between(1, 4), () => selectorRule(random)).join(" ")})`;
  return random.chance(0.5) ? [selector] : selector.split(" ");
}

/** Returns a request with the correct number of arguments. */
function requestFor({ fullName, command }: Row, word: () => string, extra = 0): string[] {
  const name = fullName.split("|");
  return [...name, ...times(Math.abs(command.arity) - name.length + (command.arity < 0 ? extra : 0), word)];
}

const isRunnable = ({ command, subcommands }: Row<Command>) =>
  subcommands.length === 0 || command.run !== undefined;

const randomUser = (random: Random, ...first: Words): Words[] => [
  ["ACL", "SETUSER", "u", "reset", "on", "nopass", ...first],
  ...times(8, () => ["ACL", "SETUSER", "u", ...permissionRules(random)]),
];

/** `_` stands for a random key or channel. */
const REQUESTS = split([
  "GET _", "SET _ 1", "SET _ 1 GET", "DEL _ _", "EXISTS _", "MSET _ 1 _ 2", "COPY _ _", "RENAME _ _", "RPUSH _ 1", "LPOP _",
  "LMOVE _ _ LEFT LEFT", "LMPOP 2 _ _ LEFT", "BITFIELD _ GET u8 0", "BITFIELD _ SET u8 0 49", "ZUNIONSTORE _ 2 _ _",
  "SORT _", "SORT _ BY _", "SORT_RO _ GET _", "SORT _ STORE _", "GEORADIUS _ 0 0 1 m STORE _", "XREAD STREAMS _ _ 0 0",
  "XREADGROUP GROUP g c STREAMS _ >", "PUBLISH _ m", "SPUBLISH _ m", "PING", "SELECT 0", "ACL WHOAMI", "GET",
]); // prettier-ignore

const connectBoth = (protocol: 2 | 3 = 2) =>
  Promise.all([pair.servers.theirs, pair.servers.ours].map((server) => server.connect({ protocol })));

test("every category has the same commands", async () => {
  const [theirNames, ourNames] = await Promise.all(admins.map((client) => client.ask("ACL", "CAT")));
  const shared = (theirNames as string[]).filter((name) => name !== "array");
  expect(ourNames).toEqual([...shared, ..."json bloom search cuckoo cms topk tdigest timeseries".split(" ")]);
  const judged = new Set(rows.map(({ fullName }) => fullName));
  for (const category of CATEGORIES) {
    const lists = await Promise.all(admins.map((client) => client.ask("ACL", "CAT", category)));
    const [theirs, ours] = lists.map((names) =>
      (names as string[]).filter((name) => judged.has(name)).toSorted(),
    );
    expect(ours).toEqual(theirs!);
  }
});

test("random rules get the same replies and produce the same users", () =>
  seeded(async (random) => {
    const rules = () =>
      random.weighted([
        [8, () => permissionRules(random)],
        [4, () => [random.pick(USER_RULES)]],
        [1, () => [random.pick(ODD_RULES)]],
      ]);
    for (let round = 0; round < 300; round++) {
      const name = random.pick(["alice", "bob", "é"]);
      const request = ["ACL", "SETUSER", name, ...times(random.below(5), rules).flat()];
      await expectSame(admins, [
        ["CONFIG", "SET", "acl-pubsub-default", random.pick(["resetchannels", "allchannels"])],
        random.chance(0.05) ? ["ACL", "DELUSER", name, "nosuch"] : request,
        ["CONFIG", "SET", "acl-pubsub-default", "resetchannels"],
        ["ACL", "USERS"],
      ]);
      const [theirs, ours] = await Promise.all(admins.map((client) => client.ask("ACL", "GETUSER", name)));
      expect(ours, request.join(" ")).toEqual(theirs!);
    }
  }));

test("ACL DRYRUN agrees for every command with random rules and arguments", () =>
  seeded(async (random) => {
    const word = () => random.pick([...NAMES, "0", "1", "2", "GET", "SET", "KEYS"]);
    const replies: string[] = [];
    for (let round = 0; round < 30; round++) {
      const requests = rows
        // CLUSTER SYNCSLOTS transfers whole slots, so slotmesh also requires access to all keys.
        .filter((row) => isRunnable(row) && row.fullName !== "cluster|syncslots")
        // CLUSTER REPLICATE also takes Valkey's NO ONE.
        .map((row) => requestFor(row, word, row.fullName === "cluster|replicate" ? 0 : random.below(4)));
      await expectSame(admins, randomUser(random, round % 2 === 0 ? "+@all" : "-@all"));
      replies.push(
        ...(await expectSame(
          admins,
          requests.map((words) => ["ACL", "DRYRUN", "u"].concat(words)),
        )),
      );
    }
    for (const end of ["+OK", "' command", "' key", "' channel"])
      expect(
        replies.some((reply) => reply.endsWith(`${end}\r\n`)),
        end,
      ).toBe(true);
  }));

test("random requests get the same replies and log entries, also in transactions and scripts", () =>
  seeded(async (random) => {
    const plainRequest = () =>
      random.pick(REQUESTS).map((word) => (word === "_" ? random.pick(NAMES) : word));
    const inScript = (call: string) => ["EVAL", `return redis.${call}(unpack(ARGV))`, "0", ...plainRequest()];
    const request = () =>
      random.chance(0.7) ? plainRequest() : inScript(random.pick(["call", "pcall", "acl_check_cmd"]));
    const clients = await connectBoth();
    for (let round = 0; round < 60; round++) {
      await expectSame(admins, [["ACL", "LOG", "RESET"], ...randomUser(random, "+@all", "%R~*")]);
      await expectSame(clients, [["RESET"]]);
      await expectSame(clients, [
        ["AUTH", "nosuch", "x"], // Redis 8.8 replies to a failed AUTH only at the start of a pipeline
        ["AUTH", "u", "x"],
        ...times(30, request),
      ]);
      await expectSame(clients, [["MULTI"], ...times(2, request)]);
      await expectSame(clients, [["EXEC"]]);
      const logs = await Promise.all(admins.map((client) => client.reply("ACL", "LOG", 100)));
      const [theirs, ours] = logs.map(({ raw }) =>
        raw.toString("latin1").replaceAll(/age-seconds[^]*?user=| tot-net-in.*|:\d{13}/g, ""),
      );
      expect(ours).toBe(theirs!);
    }
  }));

test("invalid ACL requests get the same errors", async () => {
  await expectSame(admins, [
    ["HELLO", "3", "AUTH", "nosuch", "x"],
    ["ACL", "SETUSER", "a b"],
    ...split([
      "ACL", "ACL nosuch", "ACL CAT nosuch", "ACL CAT read x", "ACL GENPASS 0", "ACL GENPASS 4097", "ACL GENPASS x",
      "ACL GENPASS 1 2", "ACL LOG x", "ACL LOG -1", "ACL LOG 1 2", "ACL DELUSER u default", "ACL GETUSER nosuch", "ACL LOAD",
      "ACL SAVE", "ACL DRYRUN nosuch GET k", "ACL DRYRUN default nosuch", "ACL DRYRUN default GET",
      "ACL DRYRUN default CONFIG nosuch", "ACL SETUSER u (+get ~k", "CLIENT KILL USER nosuch", "AUTH x", "AUTH a b c",
      "ACL GETUSER default",
    ]), // prettier-ignore
  ]);
});

test("a user without permissions may run only the commands that redis-server allows", async () => {
  await expectSame(admins, [["ACL", "SETUSER", "denied", "reset", "on", "nopass"]]);
  const allowedOn = async (server: typeof pair.servers.ours, tried: readonly Row[]) => {
    const allowed: string[] = [];
    let client = await server.connect();
    for (const row of tried.filter(isRunnable)) {
      const [, reply] = await client.pipeline([["AUTH", "denied", "x"], requestFor(row, () => "1")]);
      if (reply!.raw.includes(`has no permissions to run the '${row.fullName}' command`)) continue;
      allowed.push(row.fullName);
      client = await server.connect();
    }
    return allowed.toSorted();
  };
  // Redis checks enable-module-command before the permissions.
  const enabledRows = rows.filter(({ fullName }) => !/^module.*load/.test(fullName));
  const theirs = await allowedOn(pair.servers.theirs, enabledRows);
  expect(theirs).toEqual(["auth", "hello", "quit", "reset"]);
  expect(await allowedOn(pair.servers.ours, commandTable.rows)).toEqual(theirs);
});
