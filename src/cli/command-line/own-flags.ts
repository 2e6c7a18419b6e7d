// Parses the command line of a subcommand that takes both flags of its own and directives for its nodes.
import { toUnicode } from "../../base/byte-text.ts";
import { DIRECTIVES, findDirective, OTHER_LINES } from "../../config/directives.ts";
import { suggestion } from "../../config/nearest.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { COMMANDS, type Flag } from "./commands.ts";

type FlagOf<Command extends "cluster" | "host" | "run"> = keyof (typeof COMMANDS)[Command]["flags"] & string;

export class OwnFlags<Command extends "cluster" | "host" | "run"> {
  /** The other arguments, in their order. */
  readonly rest: string[] = [];
  readonly #values = new Map<string, string>();
  readonly #flags: Readonly<Record<string, Flag>>;

  /**
   * A flag can be written as `--name value` (one argument or two) or `--name=value`. Throws a StartError.
   * @param args the arguments after the subcommand, as byte strings (one character per byte)
   */
  constructor(
    private readonly command: Command,
    args: readonly string[],
  ) {
    this.#flags = COMMANDS[command].flags;
    for (let i = 0; i < args.length; i++) {
      const arg = args[i]!;
      const [, name, value] = /^--([a-z-]+)(?:[= ](.*))?$/s.exec(arg) ?? [];
      if (name === undefined || !Object.hasOwn(this.#flags, name)) {
        const isNodeArgument =
          name === undefined ||
          name === "engine" ||
          OTHER_LINES.has(name) ||
          findDirective(name) !== undefined;
        if (!isNodeArgument && this.rest.length === 0) throw this.#unknown(arg);
        this.rest.push(arg);
        continue;
      }
      const isBoolean = this.#flags[name]!.value === undefined;
      // `--json=yes` is a released spelling.
      if (isBoolean && name !== "json" && value !== undefined) throw this.error(`--${name} takes no value`);
      const flagValue = isBoolean ? "yes" : (value ?? args[++i]);
      if (flagValue === undefined || flagValue === "") throw this.error(`--${name} needs a value`);
      this.#values.set(name, flagValue);
    }
  }

  has(flag: FlagOf<Command>): boolean {
    return this.#values.has(flag);
  }

  /** Returns the flag's value, decoded as UTF-8. */
  text(flag: FlagOf<Command>): string | undefined {
    const value = this.#values.get(flag);
    return value === undefined ? undefined : toUnicode(value);
  }

  /** Throws a StartError unless the value is a number from `min` to 65535. */
  count<Default>(flag: FlagOf<Command>, defaultValue: Default, min: number): number | Default {
    const text = this.#values.get(flag);
    if (text === undefined) return defaultValue;
    const value = /^\d{1,5}$/.test(text) ? Number(text) : -1;
    if (value < min || value > 65535)
      throw this.error(`--${flag} must be a number from ${min} to 65535, not '${text}'`);
    return value;
  }

  error(reason: string): StartError {
    return new StartError(`${reason} (see slotmesh ${this.command} --help)`);
  }

  #unknown(arg: string): StartError {
    const known = [...Object.keys(this.#flags), ...Object.keys(DIRECTIVES)].map((name) => `--${name}`);
    const flag = arg.replace(/[= ].*/s, ""); // the value may be a password
    return this.error(
      `${flag} is neither a flag of slotmesh ${this.command} nor a directive${suggestion(flag, known)}`,
    );
  }
}
