// Compares command lookup with redis-server's: case-insensitive names, arity errors for every command,
// unknown names, and COMMAND INFO and GETKEYS for the commands that both servers have.
import { commandTable } from "../../../src/commands/families.ts";
import type { Row } from "../../../src/commands/table.ts";
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { sameFacts } from "../harness/command-facts.ts";
import { conformance } from "../harness/conformance.ts";
import { exceedsRedis70Arity, redis70Rows, WIDENED_COMMANDS } from "../harness/rows-by-version.ts";
import type { Step } from "../harness/step.ts";
import { mixCase, value } from "../harness/values.ts";

const leaves = redis70Rows.filter((row) => row.subcommands.length === 0);
/**
 * Commands for which a request can have the wrong number of arguments. This excludes commands that accept any
 * number, such as those with arity -1.
 */
const withArityErrors = leaves.filter(({ id, fullName }) => {
  const shortest = fullName.split("|").length;
  return commandTable.arity[id]! > 0 || !commandTable.acceptsCount(id, shortest);
});
const withSameArity = leaves.filter(({ fullName }) => !WIDENED_COMMANDS.has(fullName));
const containers = redis70Rows.filter((row) => row.subcommands.length > 0);

const wordsOf = (random: Random, row: Row): string[] => mixCase(random, row.fullName).split("|");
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

function getKeysRequest(random: Random): readonly Argument[] {
  const form = random.pick(["GETKEYS", "GETKEYSANDFLAGS"]);
  const request = [...wordsOf(random, random.pick(leaves)), ...values(random, random.below(6))];
  return exceedsRedis70Arity(request)
    ? getKeysRequest(random)
    : ["COMMAND", mixCase(random, form), ...request];
}

/**
 * Suffixes that turn a command name into an unknown name. NUL is excluded, because redis-server treats it
 * inconsistently: a name followed by NUL is accepted only if the client's previous command had the same name.
 */
const suffixes = ["x", "|", " ", "\x01"];

function step(random: Random): Step {
  if (random.below(7) === 0) {
    const name = mixCase(random, random.pick(withSameArity).fullName);
    return { args: ["COMMAND", "INFO", name, String(random.below(9))], compare: sameFacts };
  }
  return {
    args: random.weighted<readonly Argument[]>([
      [4, () => wrongLength(random)],
      [4, () => getKeysRequest(random)],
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
