// Compares command lookup with redis-server's: case-insensitive names, arity errors for every command,
// and unknown names.
import { beforeAll } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import type { Command } from "../../../src/commands/family.ts";
import type { Row } from "../../../src/commands/table.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";
import { conformance } from "../harness/conformance.ts";
import { judgedRows } from "../harness/judged-rows.ts";
import type { Step } from "../harness/step.ts";
import { mixCase, value } from "../harness/values.ts";

const scope = fileScope();
let leaves: Row[];
let containers: Row<Command>[];
/** The commands for which a request can have the wrong number of arguments. */
let withArityErrors: Row[];

beforeAll(async () => {
  // CLUSTER REPLICATE also takes Valkey's NO ONE.
  const rows = (await judgedRows(await startRedis(scope))).filter(
    ({ fullName }) => fullName !== "cluster|replicate",
  );
  leaves = rows.filter((row) => row.subcommands.length === 0);
  containers = rows.filter((row) => row.subcommands.length > 0);
  withArityErrors = leaves.filter(({ id, fullName }) => {
    const shortest = fullName.split("|").length;
    return commandTable.arity[id]! > 0 || !commandTable.acceptsCount(id, shortest);
  });
});

const values = (random: Random, count: number): Argument[] =>
  Array.from({ length: count }, () => value(random));

/** Generates a request with the wrong number of arguments, so that the command is never executed. */
function wrongLength(random: Random): readonly Argument[] {
  const { id, fullName } = random.pick(withArityErrors);
  const name = mixCase(random, fullName).split("|");
  const lengths = [0, 1, 2, 3, 4, 5, 6].map((more) => name.length + more);
  const count = random.pick(lengths.filter((length) => !commandTable.acceptsCount(id, length)));
  return [...name, ...values(random, count - name.length)];
}

/**
 * Suffixes that turn a command name into an unknown name. NUL is excluded, because redis-server treats it
 * inconsistently: a name followed by NUL is accepted only if the client's previous command had the same name.
 */
const suffixes = ["x", "|", " ", "\x01"];

function step(random: Random): Step {
  return {
    args: random.weighted<readonly Argument[]>([
      [4, () => wrongLength(random)],
      [1, () => [value(random), ...values(random, random.below(5))]],
      [
        1,
        () => [
          mixCase(random, random.pick(containers).fullName),
          "nosuch",
          ...values(random, random.below(3)),
        ],
      ],
      [1, () => [random.pick(leaves).fullName.replace("|", "") + random.pick(suffixes)]],
      [1, () => [random.pick(containers.filter(({ command }) => command.run === undefined)).fullName]],
    ]),
  };
}

conformance("the command table", step, { state: false });
