// Writes and reads the configuration files of locally started sentinels and of the servers that they monitor.
import { DEFAULT_USER, type Users } from "../acl/users.ts";
import type { Login } from "../admin/users/login.ts";
import { bytesOf } from "../base/byte-text.ts";
import { quoteIfNeeded } from "../base/words.ts";
import { fileLines, fileText } from "../config/file-text.ts";
import { replaceFile } from "../io/disk.ts";
import { readEditedFile } from "../io/files/edited-file.ts";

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
 */
export function sentinelFile(
  masters: readonly MonitoredMaster[],
  sentinels: number,
  downAfterMs: number,
): string {
  const lines = masters.flatMap(({ name, host, port, login }) => [
    `monitor ${name} ${host} ${port} ${majorityOf(sentinels)}`,
    ...(login.name === DEFAULT_USER ? [] : [`auth-user ${name} ${quoteIfNeeded(login.name)}`]),
    ...(login.password === "" ? [] : [`auth-pass ${name} ${quoteIfNeeded(login.password)}`]),
    `down-after-milliseconds ${name} ${downAfterMs}`,
    `failover-timeout ${name} ${FAILOVER_TIMEOUT_MS}`,
  ]);
  return lines.map((line) => `sentinel ${line}\n`).join("");
}

/** What a client needs to find a master and to follow its failovers. */
const DISCOVERY_RULES = [
  "&* +@connection +@pubsub -publish -@dangerous +info +role",
  ...["get-master-addr-by-name", "master", "masters", "replicas", "slaves", "sentinels"].map(
    (name) => `+sentinel|${name}`,
  ),
].join(" ");
const ACCESS_LINE = /^\s*(user|requirepass|sentinel\s+sentinel-(user|pass))\s/i;

/**
 * Returns a sentinel's file with the logins of the servers in place of its own. A restricted user may only discover the
 * servers, because a client that reconfigures a sentinel can obtain its passwords.
 * @param login the credentials of the launcher, which the sentinels also present to each other
 */
export function withServerLogins(text: string, users: Users, login: Login): string {
  const lines = fileLines(text).filter((line) => line !== "" && !ACCESS_LINE.test(line));
  if (login.password !== "") {
    const password = quoteIfNeeded(login.password);
    if (login.name === DEFAULT_USER) lines.push(`requirepass ${password}`);
    else
      lines.push(`sentinel sentinel-user ${quoteIfNeeded(login.name)}`, `sentinel sentinel-pass ${password}`);
    for (const { name, rules, isRestricted } of users.all()) {
      const hashes = Array.from(rules.passwordHashes, (hash) => `#${hash}`);
      const permissions = isRestricted && name !== login.name ? DISCOVERY_RULES : "~* &* +@all";
      lines.push(["user", quoteIfNeeded(name), ...rules.flags, ...hashes, permissions].join(" "));
    }
  }
  return lines.map((line) => `${line}\n`).join("");
}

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
  const lines = fileLines(readEditedFile(path)).filter(
    (line) => line !== "" && !/^\s*(replicaof|slaveof)\s/i.test(line),
  );
  const all = master === undefined ? lines : [...lines, `replicaof ${master}`];
  replaceFile(path, bytesOf(all.map((line) => `${line}\n`).join("")));
}
