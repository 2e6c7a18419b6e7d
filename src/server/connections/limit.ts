// Fits `maxclients` to the open file limit. Each client needs a file descriptor, and so do data files, bus
// links and listeners. If clients took all descriptors, the node could not save its data.
import { allowOpenFiles } from "../../io/open-files.ts";
import { runtimeName } from "../../io/runtime.ts";
import { openSockets } from "../../io/sockets.ts";
import type { Config } from "../../config/config.ts";
import { ConfigError } from "../../config/kinds.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";

/**
 * Descriptors that clients may not use (CONFIG_MIN_RESERVED_FDS in Redis). Deno needs more for itself, and
 * never accepts a connection again once it has run out.
 */
const RESERVED_FILES = runtimeName === "Deno" ? 128 : 32;
/** The reserved descriptors that no socket of any kind may use. */
const SPARE_FILES = RESERVED_FILES - 8;

/**
 * Lowers `maxclients` to fit the open file limit, and rejects a CONFIG SET beyond that limit. Throws
 * StartError if the limit leaves no room for clients.
 */
export function limitClients(config: Config, log: Log): void {
  let limit = config.number("maxclients");
  const wanted = limit + RESERVED_FILES;
  const files = raiseFileLimit(wanted);
  if (files.now < wanted) {
    if (files.now <= RESERVED_FILES) {
      throw new StartError(
        `the open file limit ('ulimit -n') of ${files.now} is too low to start the server: raise it to at least ${wanted}`,
      );
    }
    limit = files.now - RESERVED_FILES;
    log.write(
      "warning",
      `maxclients ${wanted - RESERVED_FILES} needs at least ${wanted} open files, and the system allows ` +
        `${files.now}: maxclients has been reduced to ${limit}. If you need more, increase 'ulimit -n'.`,
    );
    config.record("maxclients", [String(limit)]);
  } else if (files.now > files.before) {
    log.write("notice", `Increased maximum number of open files from ${files.before} to ${files.now}`);
  }
  config.onChange("maxclients", (count) => {
    if (count > limit) {
      const { now } = raiseFileLimit(count + RESERVED_FILES);
      const maxPossible = now - RESERVED_FILES;
      if (count > maxPossible) {
        throw new ConfigError(
          `The operating system is not able to handle the specified number of clients, try with ${maxPossible}`,
        );
      }
    }
    limit = count;
  });
}

/** Calls `allowOpenFiles` and applies the result to the sockets of this process. */
function raiseFileLimit(wanted: number): { readonly before: number; readonly now: number } {
  const files = allowOpenFiles(wanted);
  if (files === undefined) return { before: wanted, now: wanted };
  openSockets.limit = files.now - SPARE_FILES;
  return files;
}
