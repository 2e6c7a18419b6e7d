// Converts command-line arguments to configuration lines: `--port 8001` means `port "8001"`.
import { quote, quoteIfNeeded, splitWords } from "../base/words.ts";
import { ENGINE_BUILDS, type EngineBuild } from "../engine/binary.ts";
import { COMMAND_LINE, FatalConfigError, readLines, type Line } from "./lines.ts";

export interface Arguments {
  /** The configuration file to read first. */
  readonly file: string | undefined;
  /** True with `-`: read standard input after the file. */
  readonly stdin: boolean;
  readonly lines: readonly Line[];
  /** True with `--sentinel`, in any position. */
  readonly isSentinel: boolean;
  /** The engine build that `--engine` selects. This option is not a directive. */
  readonly engine: EngineBuild | undefined;
}

/** The configuration line for each flag that may have no value. */
const VALUELESS_FLAGS: ReadonlyMap<string, string> = new Map([
  ["--save", 'save ""'],
  ["--sentinel", "sentinel"],
]);

/** `--port=8001`, which redis-server rejects, means `--port 8001`. */
const WITH_VALUE = /^--([\w-]+)=(.*)$/s;

/**
 * Parses `[file] [-] [--directive value ...] ["--directive value"] [-]` like Redis 7.0. An argument that
 * starts with `--` starts a directive, unless the previous directive has no value yet (`--requirepass
 * --secret--`). `--save` and `--sentinel` need no value. An argument that starts a directive may also contain
 * values, in redis.conf syntax. Any other argument is one literal value. Throws FatalConfigError.
 */
export function readArguments(args: readonly string[]): Arguments {
  const [first = "-"] = args;
  const file = first.startsWith("-") ? undefined : first;
  const options: string[] = [];
  let stdin = false;
  let wantsValue = false;
  for (let i = file === undefined ? 0 : 1; i < args.length; i++) {
    const arg = args[i]!;
    if (arg === "-" && (i === 0 || i === args.length - 1)) stdin = true;
    else if (WITH_VALUE.test(arg) && !wantsValue)
      options.push(arg.replace(WITH_VALUE, (_, name: string, value: string) => `${name} ${quote(value)} `));
    else if (arg.startsWith("--") && !wantsValue) {
      const bare =
        (args[i + 1]?.startsWith("--") ?? true) ? VALUELESS_FLAGS.get(arg.toLowerCase()) : undefined;
      options.push(bare ?? `${arg.slice(2)} `);
      wantsValue = bare === undefined && splitWords(arg)?.length === 1;
    } else {
      options.push(`${options.pop() ?? ""}${quote(arg)} `);
      wantsValue = false;
    }
  }
  const all = readLines(options.join("\n").split("\n"), () => ({ where: COMMAND_LINE }));
  const engine = all.filter(isEngine).map(buildOf).at(-1);
  const lines = all.filter((line) => !isEngine(line) && line.text !== "sentinel");
  return { file, stdin, lines, isSentinel: args.includes("--sentinel"), engine };
}

/** True if one of `flags` is given, but not as a directive's value, as in `--requirepass --help`. */
export function hasFlag(args: readonly string[], ...flags: readonly string[]): boolean {
  const wantsValue = (arg = ""): boolean => /^--[\w-]+$/.test(arg) && arg !== "--sentinel";
  return args.some((arg, i) => flags.includes(arg) && !wantsValue(args[i - 1]));
}

const isEngine = ({ words }: Line): boolean => words[0]?.toLowerCase() === "engine";

function buildOf(line: Line): EngineBuild {
  const build = ENGINE_BUILDS.find((name) => line.words.length === 2 && name === line.words[1]);
  if (build === undefined)
    throw FatalConfigError.at(line, `--engine must be one of: ${ENGINE_BUILDS.join(", ")}`);
  return build;
}

/** Converts a line to the equivalent command-line argument. */
export const argumentOf = ({ words }: Line): string =>
  `--${(words.length === 1 ? [...words, ""] : words).map(quoteIfNeeded).join(" ")}`;
