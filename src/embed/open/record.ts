// The file open-server.json, which contains the URL and the settings of the latest server. Only the owner of the
// directory's lock writes it.
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import { attempt, exists, readBeforeRewrite, refuseSpecialFile } from "../../io/disk.ts";
import { fs } from "../../io/files/file-system.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { recordPathOf } from "../../server/base/opened-directory.ts";

export const HOST = "127.0.0.1";
export const AOF_FOLDER = "appendonlydir";
const URL_FORM = /^redis:\/\/default:([\w-]+)@127\.0\.0\.1:([1-9]\d{0,4})$/;

/** The same in every directory. Cluster mode is off, because the cluster bus would accept peers without the password. */
export const FIXED_DIRECTIVES: Readonly<Record<string, string>> = {
  bind: HOST,
  "cluster-enabled": "no",
  replicaof: "no one",
  appendonly: "yes",
  appenddirname: AOF_FOLDER,
  appendfilename: "appendonly.aof",
  dbfilename: "dump.rdb",
};

export interface ServerRecord {
  readonly port: number;
  readonly password: string;
  /** The arguments of each directive in the option `config`. */
  readonly config: Readonly<Record<string, readonly string[]>>;
  readonly changes?: RunTimeChanges | undefined;
}

/** See run-time-changes.ts. All texts are byte strings. */
export interface RunTimeChanges {
  /** For each directive, the values to set in order. */
  readonly config?: Readonly<Record<string, readonly string[]>>;
  /** All users as lines of an ACL file, if any user was changed. */
  readonly users?: readonly string[];
  readonly scripts?: readonly string[];
  /** The number of subscriptions at an orderly end. See subscribers.ts. */
  readonly subscriptions?: number;
}

/** The URL names the user, because redis-cli would send an empty name. */
export const urlOf = ({ password, port }: ServerRecord): string =>
  `redis://default:${password}@${HOST}:${port}`;

export const targetOf = ({ password, port }: ServerRecord): Target => ({ host: HOST, port, password });

/** Identifies the directory. Another mount point changes only the path, and a restore in place only the inode. */
interface Origin {
  readonly path: string;
  readonly inode: number;
}

const originOf = (dir: string): Origin => ({ path: dir, inode: attempt(dir, () => fs.statSync(dir).ino) });

/**
 * Returns undefined if the file does not exist, or if the directory is a copy: with the same URL, the original's clients
 * could reach the copy during a takeover. Throws a DiskError, or a StartError if the file is damaged.
 */
export function readRecord(dir: string): ServerRecord | undefined {
  const path = recordPathOf(dir);
  if (!exists(path)) return undefined;
  const record = parseRecord(toUnicode(readBeforeRewrite(path)).trim());
  if (record === undefined)
    throw new StartError(
      `${path} is damaged: stop every process that has the directory open, and delete that file. The server then keeps its data and gets a new URL`,
    );
  return record.path === dir || record.inode === originOf(dir).inode ? record : undefined;
}

function parseRecord(text: string): (ServerRecord & Origin) | undefined {
  try {
    const { url, config, changes, path, inode } = JSON.parse(text) as Origin & ServerRecord & { url: string };
    const [, password, port] = URL_FORM.exec(url) ?? [];
    const { config: changed = {}, users = [], scripts = [] } = changes ?? {};
    const lists = [...Object.values(config), ...Object.values(changed), users, scripts];
    const isValid = Number(port) <= 65_535 && lists.every(Array.isArray);
    return isValid ? { port: Number(port), password: password!, config, changes, path, inode } : undefined;
  } catch {
    return undefined;
  }
}

/** Like `readRecord`, but also returns undefined for a file that is damaged or unreadable. */
export function tryReadRecord(dir: string): ServerRecord | undefined {
  try {
    return readRecord(dir);
  } catch {
    return undefined;
  }
}

/** Returns true if the file has this URL and these options, whatever its run-time changes. */
export function hasRecord(dir: string, record: ServerRecord): boolean {
  const stored = tryReadRecord(dir);
  const identityOf = (each: ServerRecord): string => JSON.stringify([urlOf(each), each.config]);
  return stored !== undefined && identityOf(stored) === identityOf(record);
}

/** Writes nothing if the record is unchanged, so that a server can start on a full disk. Throws DiskError. */
export function writeRecord(dir: string, record: ServerRecord): void {
  const content = { url: urlOf(record), config: record.config, ...originOf(dir), changes: record.changes };
  refuseSpecialFile(recordPathOf(dir));
  updatePrivateFile(recordPathOf(dir), fromUnicode(`${JSON.stringify(content, undefined, 2)}\n`));
}
