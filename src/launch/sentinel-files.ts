// Writes and reads the configuration files of locally started sentinels and of the servers that they monitor.
import { DEFAULT_USER } from "../acl/users.ts";
import { fileLines, fileText } from "../config/file-text.ts";
import { readByteText, replaceFile } from "../io/disk.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { quoteIfNeeded } from "../resp/words.ts";
import type { Login } from "../admin/users/login.ts";

export interface MonitoredMaster {
  /** The name under which sentinels monitor the master. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly login: Login;
}

/** Returns the conventional name `mymaster` for the first master, then `mymaster2`, `mymaster3` and so on. */
export const masterName = (index: number): string => (index === 0 ? "mymaster" : `mymaster${index + 1}`);

/** The sentinels' `failover-timeout`. A short timeout is enough, because all nodes run on one machine. */
const FAILOVER_TIMEOUT_MS = 10_000;

/**
 * Returns the text of a sentinel's configuration file.
 * @param sentinels the number of sentinels; the quorum is a majority of them
 * @param maySign false to omit `sentinel-signed-hellos yes` although the servers have a password
 */
export function sentinelFile(
  masters: readonly MonitoredMaster[],
  sentinels: number,
  downAfterMs: number,
  maySign: boolean,
): string {
  const lines = masters.flatMap(({ name, host, port, login }) => [
    `monitor ${name} ${host} ${port} ${majorityOf(sentinels)}`,
    ...(login.name === DEFAULT_USER ? [] : [`auth-user ${name} ${quoteIfNeeded(login.name)}`]),
    ...(login.password === "" ? [] : [`auth-pass ${name} ${quoteIfNeeded(login.password)}`]),
    `down-after-milliseconds ${name} ${downAfterMs}`,
    `failover-timeout ${name} ${FAILOVER_TIMEOUT_MS}`,
  ]);
  const signs = maySign && masters.some(({ login }) => login.password !== "");
  return (signs ? "sentinel-signed-hellos yes\n" : "") + lines.map((line) => `sentinel ${line}\n`).join("");
}

/** Returns true if a new sentinel may sign. It would ignore the existing sentinels that do not. */
export const areAllSigning = (files: readonly string[]): boolean =>
  files.every((text) => /^sentinel-signed-hellos\s+yes/im.test(fileText(text)));

export const majorityOf = (sentinels: number): number => Math.floor(sentinels / 2) + 1;

/**
 * Returns each master's port by master name. If the files disagree about a master, uses the file with the
 * highest config-epoch for that master.
 * @param files the contents of the sentinels' configuration files
 */
export function savedMasters(files: readonly string[]): ReadonlyMap<string, number> {
  const found = new Map<string, { readonly port: number; readonly epoch: number }>();
  for (const text of files.map(fileText)) {
    for (const [, name = "", port] of text.matchAll(/^sentinel monitor (\S+) \S+ (\d+)/gm)) {
      const epoch = Number(new RegExp(`^sentinel config-epoch ${name} (\\d+)`, "m").exec(text)?.[1] ?? 0);
      if (epoch >= (found.get(name)?.epoch ?? 0)) found.set(name, { port: Number(port), epoch });
    }
  }
  return new Map(Array.from(found, ([name, { port }]) => [name, port]));
}

/**
 * Sets or removes the `replicaof` directive in a server's configuration file.
 * @param master `host port`, or undefined to make the server a master
 */
export function setMaster(path: string, master: string | undefined): void {
  const lines = fileLines(readByteText(path)).filter(
    (line) => line !== "" && !/^\s*(replicaof|slaveof)\s/i.test(line),
  );
  const all = master === undefined ? lines : [...lines, `replicaof ${master}`];
  replaceFile(path, bytesOf(all.map((line) => `${line}\n`).join("")));
}
