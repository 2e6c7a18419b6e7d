// The shape of a row in the table of subcommands.
import type { Name } from "../../../config/directives.ts";

export interface Flag {
  /** Placeholder for the flag's value in the help text. Undefined for a boolean flag. */
  readonly value?: string;
  /** The allowed values, if the flag accepts only a fixed set. */
  readonly choices?: readonly string[];
  readonly about: string;
}

export interface Command {
  readonly summary: string;
  /** The arguments shown after the subcommand in the usage line. */
  readonly synopsis: string;
  /** The choices for the first positional argument, with their descriptions. */
  readonly words?: Readonly<Record<string, string>>;
  readonly flags?: Readonly<Record<string, Flag>>;
  /** True if the subcommand also accepts redis.conf directives as flags. */
  readonly takesDirectives?: true;
  /** True if the library starts the nodes. The subcommand then has no `--engine`. */
  readonly isEmbedded?: true;
  /** The most commonly used directives, which `--help` lists by name. */
  readonly commonDirectives?: readonly Name[];
  readonly exits: Readonly<Record<number | string, string>>;
}

/** Exit status after Ctrl-C. By shell convention it is 128 plus the number of SIGINT. */
export const INTERRUPTED = 130;
/** Exit status for an invalid command line. */
export const USAGE_ERROR = 1;
