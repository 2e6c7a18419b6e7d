// Compares the vector set commands with Redis 8.8. vector-recall.test.ts compares the approximate results.
import { describe, expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import { fileScope } from "../../support/cleanup.ts";
import { PinnedDeployment } from "../../support/proxy/pinned.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { plain, type Plain } from "../../support/resp.ts";
import { subjectIsRedis } from "../../support/servers.ts";
import { factsOf } from "../harness/command-facts.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { compareState } from "../harness/state.ts";
import { compareStream, report } from "../harness/stream.ts";
import { reloadedVectorSetStep, vectorSetStep } from "./vector-sets.stream.ts";

const COMMANDS =
  "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim".split(" ");
const WRITES = ["vadd", "vrem", "vsetattr"];
const READS = COMMANDS.filter((name) => !WRITES.includes(name));
/** The position of the ACL categories in a command's COMMAND INFO. */
const CATEGORIES_AT = 6;

const requests = (text: string): string[][] =>
  text.split(";").map((line) => line.trim().replaceAll('""', "").split(" "));
const zeros = (dimensions: number): Buffer => Buffer.alloc(4 * dimensions);

conformance("vector sets", vectorSetStep, { steps: 30_000 });
conformance("vector sets from RDB", reloadedVectorSetStep, { modes: ["alone"], steps: 9000 });

examples({
  "the last element takes the key and its settings with it": requests(`VADD k VALUES 2 1 0 a NOQUANT M 8;
    EXPIRE k 1000; VREM k a; EXISTS k; VDIM k; VADD k VALUES 3 1 0 0 a BIN; TTL k`),
  "an update keeps the attributes and the expiry time": requests(`VADD k VALUES 2 1 0 a SETATTR {"n":1};
    EXPIREAT k 9000000000; VADD k VALUES 2 0 1 a; VGETATTR k a; VEMB k a; EXPIRETIME k; VADD k VALUES 2 0 1 a SETATTR ""; VGETATTR k a`),
  "the limits of the dimension": [
    ["VADD", "widest", "FP32", zeros(65_536), "a", "BIN"],
    ["VDIM", "widest"],
    ["VADD", "wider", "FP32", zeros(65_537), "a", "BIN"],
    ["VADD", "k", "REDUCE", 3, "VALUES", 2, 1, 0, "a"],
    ["VADD", "k", "VALUES", 65_537, 1, "a"],
  ],
  "the limits of M and EF": requests(`VADD a VALUES 1 1 e M 3; VADD a VALUES 1 1 e M 4;
    VADD b VALUES 1 1 e M 4097; VADD b VALUES 1 1 e M 4096 EF 1000000; VADD b VALUES 1 2 f M 4096 EF 1;
    VADD b VALUES 1 1 g M 4096 EF 1000001`),
  "components at the ends of the range of floats": requests(`VADD k VALUES 2 1e-30 1e-30 small NOQUANT;
    VEMB k small RAW; VADD k VALUES 2 1e18 -1e18 large NOQUANT; VEMB k large; VADD q VALUES 2 0 0 zero;
    VEMB q zero RAW; VEMB q zero; VSIM q VALUES 2 1 0 WITHSCORES`),
  "a search in a transaction and in a script": [
    ...requests(`VADD k VALUES 2 1 0 a NOQUANT SETATTR {}; MULTI; VADD k VALUES 2 0 1 b NOQUANT CAS;
      VSIM k ELE a WITHSCORES WITHATTRIBS; VLINKS k missing; VRANDMEMBER k 0; EXEC`),
    ["EVAL_RO", "return redis.call('VSIM', KEYS[1], 'ELE', 'a', 'WITHSCORES')", 1, "k"],
    [
      "EVAL_RO",
      "redis.setresp(3) return redis.call('VSIM', KEYS[1], 'ELE', 'b', 'WITHATTRIBS', 'COUNT', 1)",
      1,
      "k",
    ],
  ],
  "writes abort a transaction, and reads do not": requests(`VADD k VALUES 2 1 0 a;
    WATCH k; VSIM k ELE a; VEMB k a; MULTI; EXEC; WATCH k; VADD k VALUES 2 0 1 b; MULTI; EXEC;
    WATCH k; VADD k VALUES 2 1 1 b; MULTI; EXEC; WATCH k; VSETATTR k a {}; MULTI; EXEC; WATCH k; VREM k a; MULTI; EXEC`),
  "VADD is refused without memory, but a removal and a search are not":
    requests(`VADD k VALUES 2 1 0 a; VADD k VALUES 2 0 1 b;
    CONFIG SET maxmemory 1; VADD k VALUES 2 1 1 c; VREM k b; VSIM k ELE a; CONFIG SET maxmemory 0`),
});

describe("beside Redis 8.8", () => {
  const scope = fileScope();
  const pair = useServerPair("alone");
  const connectBoth = () => Promise.all([pair.servers.theirs.connect(), pair.servers.ours.connect()]);

  test.each(COMMANDS)("the metadata and the keys of %s", async (name) => {
    const [theirs, ours] = await connectBoth();
    const infoOf = async (client: typeof ours): Promise<Plain> => {
      const { value } = await client.reply("COMMAND", "INFO", name);
      const [shownName, ...facts] = (plain(factsOf(value)) as Plain[][])[0]!.toSpliced(CATEGORIES_AT, 1);
      // Redis shows these names in upper case, and slotmesh shows all names in lower case.
      return [String(shownName).toLowerCase(), ...facts];
    };
    expect(await infoOf(ours)).toEqual(await infoOf(theirs));
    for (const subcommand of ["GETKEYS", "GETKEYSANDFLAGS"])
      for (let length = 1; length < 6; length++) {
        const request = ["COMMAND", subcommand, name, ..."kabcd".slice(0, length).split("")];
        const reply = await theirs.ask(...request);
        // Redis declares that a read changes its key.
        const isRead = subcommand === "GETKEYSANDFLAGS" && READS.includes(name) && Array.isArray(reply);
        const expected = isRead && !subjectIsRedis() ? [["k", ["RO", "access"]]] : reply;
        expect(await ours.ask(...request), request.join(" ")).toEqual(expected);
      }
  });

  test.skipIf(subjectIsRedis())("unlike in Redis, VSETATTR is refused without memory", async () => {
    const ours = await pair.servers.ours.connect();
    await ours.mustAll(requests("VADD full VALUES 1 1 a; CONFIG SET maxmemory 1"));
    const reply = await ours.ask("VSETATTR", "full", "a", "{}");
    await ours.ok("CONFIG", "SET", "maxmemory", 0);
    expect(reply).toStartWith("-OOM");
  });

  // In Redis, the commands have no category, and a read also needs write access to its key.
  test.skipIf(subjectIsRedis()).each([
    ["+@read ~*", READS],
    ["+@write ~*", WRITES],
    ["+@all -@write ~*", READS],
    ["+@all %R~*", READS],
    ["+@all ~other", []],
    ["+vsim +vadd ~k", ["vadd", "vsim"]],
  ])("unlike in Redis, ACL rules treat them like other commands: %s", async (rules, expected) => {
    const ours = await pair.servers.ours.connect();
    await ours.ok("ACL", "SETUSER", "user", "reset", ...rules.split(" "));
    const allowed: string[] = [];
    for (const name of COMMANDS) {
      const args = "kabc".slice(0, Math.abs(commandTable.named(name)!.command.arity) - 1).split("");
      if ((await ours.ask("ACL", "DRYRUN", "user", name, ...args)) === "OK") allowed.push(name);
    }
    expect(allowed).toEqual([...expected]);
  });

  test.skipIf(subjectIsRedis()).each([
    ["the sharded database", 0, 2],
    ["a pinned database", 1, 3],
  ] as const)("random commands through the proxy, on %s", (_, database, protocol) =>
    seeded(async (random) => {
      const config = { "cluster-node-timeout": 60_000 };
      const settings = { redis_db: database, fan_out: true, compat_version: 8 };
      const { proxy } = await PinnedDeployment.start(scope, { config }, settings);
      const theirs = await pair.servers.theirs.connect({ protocol });
      const clients = { theirs, ours: await proxy.connect({ protocol }) } as const;
      await theirs.ok("FLUSHALL");
      const steps = Array.from({ length: repetitions(1000, 10_000) }, () => vectorSetStep(random));
      const differences = await compareStream(clients, steps);
      if (differences.length === 0) differences.push(...(await compareState(clients)));
      expect(differences.length === 0 ? undefined : report(differences)).toBeUndefined();
    }),
  );
});
