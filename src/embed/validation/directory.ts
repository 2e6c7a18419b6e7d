// Reads the option `dir`. Other databases take a URL there, which must not become the name of a folder.
import { fileURLToPath, pathToFileURL } from "node:url";
import { exists } from "../../io/disk.ts";
import { readString } from "./arguments.ts";
import { ArgumentError } from "./values.ts";
import { warn } from "./warnings.ts";

const URL_START = /^(?:file:|[a-z][a-z\d+.-]+:\/\/)/i;

/** Returns a path. Throws an ArgumentError, whose message omits a URL because it may contain a password. */
export function readDirectory(value: unknown): string {
  const dir = readString("dir", value);
  if (/^~(?:[\\/]|$)/.test(dir))
    warn(`dir ${dir} is below the current directory, because only a shell expands ~`);
  if (/^(?::memory:$|sqlite:)/i.test(dir))
    warn(`dir ${dir} is the name of a folder below the current directory`);
  // Stored data may be in a folder whose path looks like a URL.
  if (!URL_START.test(dir) || exists(dir)) return dir;
  try {
    return fileURLToPath(new URL(dir, pathToFileURL("./")).href);
  } catch {
    throw new ArgumentError("dir must be a path, or a file: URL of this machine");
  }
}
