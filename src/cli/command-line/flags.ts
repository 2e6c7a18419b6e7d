// Parses the flags of a subcommand. Directives use redis-server's argument syntax (config/arguments.ts).
import { parseArgs } from "node:util";
import { toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { suggestion } from "../../config/nearest.ts";
import { type Command, type CommandName, commandEntries, COMMANDS } from "./commands.ts";

export const usageError = (command: CommandName, reason: string): OperatorError =>
  new OperatorError(`${reason} (see slotmesh ${command} --help)`);

/** Returns a hint for an unknown flag: the subcommands that accept it, or else a flag with a similar name. */
function hintFor(flag: string, own: readonly string[]): string {
  const owners = commandEntries.filter(([, { flags = {} }]) => Object.hasOwn(flags, flag));
  if (owners.length > 0) return `; it belongs to ${owners.map(([name]) => name).join(" and ")}`;
  return suggestion(
    `--${flag}`,
    own.map((name) => `--${name}`),
  );
}

export function tokensOf(command: CommandName, args: readonly string[]) {
  const { flags = {} }: Command = COMMANDS[command];
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, { value }]) => [
      name,
      { type: value === undefined ? ("boolean" as const) : ("string" as const) },
    ]),
  );
  // Strict mode would reject a value that starts with a dash, which a password may do.
  return parseArgs({ args: [...args], options, strict: false, allowPositionals: true, tokens: true }).tokens;
}

export class Flags<Name extends string = string> {
  /** The positional arguments. */
  readonly words: readonly string[];
  readonly #options: readonly { readonly name: string; readonly value: string | undefined }[];

  /**
   * Throws an OperatorError for an unknown flag or an invalid value.
   * @param args the arguments after the subcommand, as byte strings (one character per byte)
   */
  constructor(command: CommandName, args: readonly string[]) {
    const { flags = {} }: Command = COMMANDS[command];
    const tokens = tokensOf(command, args);
    const parsed = tokens.filter((token) => token.kind === "option");
    for (const { name, rawName, value } of parsed) {
      const flag = flags[name];
      if (flag === undefined || rawName !== `--${name}`) {
        const hint = hintFor(name, Object.keys(flags));
        throw usageError(command, `unknown flag ${toUnicode(rawName)}${hint}`);
      }
      if (flag.value === undefined && value !== undefined)
        throw usageError(command, `--${name} takes no value`);
      if (flag.value !== undefined && !value) throw usageError(command, `--${name} needs a value`);
      if (flag.choices?.includes(value!) === false)
        throw usageError(
          command,
          `--${name} must be one of ${flag.choices.join(", ")}, not ${toUnicode(value!)}`,
        );
    }
    this.#options = parsed;
    this.words = tokens.filter((token) => token.kind === "positional").map(({ value }) => value);
  }

  has(flag: Name): boolean {
    return this.#options.some(({ name }) => name === flag);
  }

  all(flag: Name): readonly string[] {
    return this.#options.flatMap(({ name, value }) => (name === flag && value !== undefined ? [value] : []));
  }

  /** Returns the flag's value. If the flag is repeated, the last value wins. */
  value(flag: Name): string | undefined {
    return this.all(flag).at(-1);
  }

  /** Like `value`, but decoded as UTF-8. */
  text(flag: Name): string | undefined {
    const value = this.value(flag);
    return value === undefined ? undefined : toUnicode(value);
  }
}
