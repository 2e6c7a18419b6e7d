// Compares the directives that an application has passed to `openServer` with those of the target. A copy moves none.
import { fromUnicode } from "../../../base/byte-text.ts";
import { printableLine } from "../../../base/printable.ts";
import { ignoreErrorReply } from "../../../client/errors.ts";
import { Config, isSecretDirective } from "../../../config/config.ts";
import { findDirective, type Name } from "../../../config/directives.ts";
import { readText } from "../../../io/disk.ts";
import { fieldsOf } from "../../../resp/reply-reader.ts";
import { recordPathOf } from "../../../server/base/opened-directory.ts";
import { withMasters } from "../../connected-masters.ts";
import type { Deployment } from "../../deployment.ts";

/** These directives describe a server's place and not its behavior. */
const LOCAL_DIRECTIVE = /^(tls-|cluster-|repl|log|syslog|unixsocket|bind)|(file|port)$/;

/** Returns the application's `config` and CONFIG SET changes, or undefined if the record is missing or unreadable. */
function readDirectives(dir: string): Readonly<Record<string, readonly string[]>> | undefined {
  try {
    type Directives = Record<string, string[]>;
    const { config, changes } = JSON.parse(readText(recordPathOf(dir))) as {
      config: Directives;
      changes?: { config?: Directives };
    };
    const entries = Object.entries(config).map(([name, words]) => [name, words.map(fromUnicode)] as const);
    const changed = Object.entries(changes?.config ?? {}).map(([name, texts]) => [name, texts.slice(0, 1)]);
    return Object.fromEntries([...entries, ...changed]);
  } catch {
    return undefined;
  }
}

/** Returns the value as CONFIG GET shows it, so that `1mb` equals `1048576`. */
function canonicalText(name: Name, words: readonly string[] | undefined): string {
  const config = new Config();
  try {
    if (words !== undefined) config.load(name, words);
    return config.text(name);
  } catch {
    return words!.join(" "); // a value of another release
  }
}

/** Returns a warning for each directive whose value on a master of the target is not the application's. */
export async function directiveWarnings(dir: string, target: Deployment): Promise<string[]> {
  const directives = readDirectives(dir);
  if (directives === undefined) return [];
  const names = new Set(Object.keys(directives).map(findDirective));
  return await withMasters(target, async (masters) => {
    const warnings: string[] = [];
    for (const name of names) {
      if (name === undefined || isSecretDirective(name) || LOCAL_DIRECTIVE.test(name)) continue;
      const wanted = canonicalText(name, directives[name]);
      const replies = await Promise.all(
        masters.map((master) => master.ask("CONFIG", "GET", name).catch(ignoreErrorReply)),
      );
      const found = replies
        .map((reply) => fieldsOf(reply).get(name))
        .map((value) => (value === undefined ? undefined : canonicalText(name, [String(value)])));
      const at = found.findIndex((value) => value !== wanted && (value !== undefined || name in directives));
      if (at < 0) continue;
      const state = found[at] === undefined ? "does not report that directive" : `has "${found[at]}"`;
      warnings.push(
        printableLine(`The application runs with ${name} "${wanted}", but ${masters[at]!.address} ${state}.`),
      );
    }
    return warnings;
  });
}
