// Converts the library's option `config` to the configuration of a node.
import { fromUnicode } from "../../base/byte-text.ts";
import { Config } from "../../config/config.ts";
import { type Line, throwConfigError } from "../../config/lines.ts";
import { applyLines, type LineListener } from "../../config/parse.ts";
import { withStartError } from "../../config/start.ts";
import { readByteText } from "../../io/disk.ts";
import { expand } from "../../io/glob.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { AclUsers, Directives, DirectiveValue } from "../api.ts";
import { wordsOf } from "../validation/common-options.ts";
import { warn } from "../validation/warnings.ts";
import { userLines } from "./users.ts";

/** Directives that apply to a whole process. An embedded node ignores them. */
const PROCESS_DIRECTIVES = [
  "daemonize",
  "pidfile",
  "supervised",
  "set-proc-title",
  "proc-title-template",
] as const;

const LISTENER: LineListener = {
  refuse: throwConfigError,
  onIgnored: ({ words }, why) => warn(`the directive '${words[0]}' is ignored: ${why}`),
};

/**
 * Builds a node's configuration from directives. Throws a StartError if they are invalid.
 * @param isDurable false for a temporary directory, where snapshots are disabled by default
 */
export function configOf(directives: Directives, isDurable: boolean, users: AclUsers = {}): Config {
  const config = new Config();
  const merged = { logfile: "node.log", ...(isDurable ? {} : { save: "" }), ...directives };
  const lines = Object.entries<DirectiveValue>(merged).map(([name, value]): Line => {
    const words = [name, ...wordsOf(value)].map(fromUnicode);
    return { text: words.join(" "), words, where: "the options" };
  });
  withStartError(() =>
    applyLines(config, [...lines, ...userLines(users)], { read: readByteText, expand }, LISTENER),
  );
  const conflict = config.conflict();
  if (conflict !== undefined) throw new StartError(conflict);
  // The node logs these too, but by default to a file that `stop` removes.
  const ignored = config
    .ignoredDirectives()
    .filter((name) => !PROCESS_DIRECTIVES.some((each) => each === name));
  for (const warning of [...config.lineWarnings, ...config.ignoredDirectiveWarnings(ignored)]) warn(warning);
  for (const name of PROCESS_DIRECTIVES)
    if (!config.isDefault(name)) warn(`the directive '${name}' has no effect on an embedded node`);
  for (const name of ["port", "dir"] as const)
    if (config.included.has(name))
      warn(`the directive '${name}' of an included file is ignored: use the option '${name}'`);
  return config;
}
