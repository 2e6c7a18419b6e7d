// The command line of a subcommand that takes both flags of its own and directives for its nodes.
import { DIRECTIVES, findDirective, OTHER_LINES } from "../../config/directives.ts";
import { suggestion } from "../../config/nearest.ts";
import { COMMANDS } from "./commands.ts";
import { Flags, tokensOf, usageError } from "./flags.ts";

type FlagOf<Command extends "cluster" | "host" | "run"> = keyof (typeof COMMANDS)[Command]["flags"] & string;

const nameOf = (arg: string): string | undefined => /^--([a-z-]+)(?:[= ]|$)/.exec(arg)?.[1];

export class OwnFlags<Command extends "cluster" | "host" | "run"> extends Flags<FlagOf<Command>> {
  /** The other arguments, in their order. */
  readonly rest: readonly string[];

  /**
   * As with a directive, a flag and its value can be one argument. Throws an OperatorError.
   * @param args the arguments after the subcommand, as byte strings (one character per byte)
   */
  constructor(
    private readonly command: Command,
    args: readonly string[],
  ) {
    const { flags } = COMMANDS[command];
    // The other arguments are blanked, because the value of a directive may look like a group of short flags.
    const own = args.map((arg) =>
      Object.hasOwn(flags, nameOf(arg) ?? "") ? arg.replace(/^([a-z-]+) /, "$1=") : "",
    );
    const taken = tokensOf(command, own)
      .filter((token) => token.kind === "option")
      .flatMap(({ index, inlineValue }) => (inlineValue === false ? [index, index + 1] : [index]));
    super(
      command,
      taken.map((index) => own[index] || args[index]!),
    );
    this.rest = args.filter((_, index) => !taken.includes(index));
    const first = nameOf(this.rest[0] ?? "");
    if (first === undefined || first === "engine" || OTHER_LINES.has(first) || findDirective(first)) return;
    const known = [...Object.keys(flags), ...Object.keys(DIRECTIVES)].map((name) => `--${name}`);
    throw this.error(
      `--${first} is neither a flag of slotmesh ${command} nor a directive${suggestion(`--${first}`, known)}`,
    );
  }

  /** Throws an OperatorError unless the value is a number from `min` to 65535. */
  count<Default>(flag: FlagOf<Command>, defaultValue: Default, min: number): number | Default {
    const text = this.text(flag);
    if (text === undefined) return defaultValue;
    const value = /^\d{1,5}$/.test(text) ? Number(text) : -1;
    if (value < min || value > 65535)
      throw this.error(`--${flag} must be a number from ${min} to 65535, not '${text}'`);
    return value;
  }

  error(reason: string): Error {
    return usageError(this.command, reason);
  }
}
