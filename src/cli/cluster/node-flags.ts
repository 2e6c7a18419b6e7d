// Converts directives to flags for the processes of `slotmesh cluster`. A flag is a single ASCII argument that
// contains a directive and its values, such as `--cluster-enabled yes`.
import { fromUnicode } from "../../base/byte-text.ts";
import { quoteIfNeeded } from "../../base/words.ts";
import { type Config, isSecretDirective } from "../../config/config.ts";
import { GROUPS, type Name } from "../../config/directives.ts";
import { PATH_NAMES, sharedPathLines } from "../../config/flattened.ts";

const TLS_NAMES = Object.keys(GROUPS.TLS) as Name[];

export const flagsOf = (directives: Readonly<Record<string, string>>): string[] =>
  Object.entries(directives).map(([name, value]) => `--${name} ${quoteIfNeeded(fromUnicode(value))}`);

export const nameOfFlag = (flag: string): string => flag.slice("--".length).split(" ")[0]!.toLowerCase();

export function isSecretFlag(flag: string): boolean {
  const name = nameOfFlag(flag);
  return name === "user" || isSecretDirective(name);
}

export const sharedPathFlags = (config: Config): string[] =>
  sharedPathLines(config).map((line) => `--${line}`);

/** Returns the flags that reproduce the given TLS directives, for processes that do not read the shared file. */
export function tlsFlags(config: Config, given: ReadonlySet<string | undefined>): string[] {
  const names = TLS_NAMES.filter((name) => given.has(name) && !PATH_NAMES.includes(name));
  const paths = sharedPathFlags(config).filter((flag) => flag.startsWith("--tls-"));
  return [...names.flatMap((name) => config.lines(name)).map((line) => `--${line}`), ...paths];
}
