// The `user` lines of a configuration. They are only collected here: their meaning depends on the command table
// and on directives that may follow them (see users.ts).
import { FatalConfigError, type Line } from "./lines.ts";

const DUPLICATE = "Duplicate user found. A user can only be defined once in config files";

const sourceOf = ({ place, where }: Line): string => place?.replace(/:\d+$/, "") ?? where;

export class UserLines {
  /** The lines of included files, by user name. */
  readonly included = new Map<string, Line>();
  /** The lines of the main file, standard input and the command line. */
  readonly #own = new Map<string, Line>();

  /**
   * The line that defines each user. The command line overrides the main file, which overrides included files.
   * Otherwise, the lines that CONFIG REWRITE adds would prevent the next start.
   */
  get effective(): ReadonlyMap<string, Line> {
    return new Map([...this.included, ...this.#own]);
  }

  /** Throws FatalConfigError if the line has no user name, or if its file has already declared the user. */
  add(line: Line): void {
    const [, name] = line.words;
    if (name === undefined) throw FatalConfigError.at(line, "wrong number of arguments");
    const lines = line.isIncluded === true ? this.included : this.#own;
    const earlier = lines.get(name);
    const isIncludedTwice = line.isIncluded === true && earlier?.place === line.place;
    if (earlier !== undefined && sourceOf(earlier) === sourceOf(line) && !isIncludedTwice)
      throw FatalConfigError.at(line, `Error in user declaration: ${DUPLICATE}`);
    lines.set(name, line);
  }
}
