// A node keeps the cluster's users and settings when it starts without nodes.conf, or with cluster mode off: its own
// files lack them, and they may protect its keys or enable its AOF. Nodes can share a directory, so the file names its owner.
import { absolute, listDirectory } from "../../io/disk.ts";
import type { Config } from "../config.ts";
import { readRegularFile, tryRead } from "../snapshot.ts";

export interface SettingsOwner {
  readonly file: string | undefined;
  readonly port: number;
  readonly dbfilename: string;
}

export const nodesFileOf = (config: Config): string =>
  absolute(config.path("cluster-config-file"), absolute(config.path("dir")));

export const sharedFileOf = (config: Config): string => `${nodesFileOf(config)}.settings`;

/** Returns the path of a settings file's copy for a standalone server (content.ts). */
export const copyOf = (path: string): string => path.replace(/\.settings$/, ".standalone.settings");

export const ownerOf = (config: Config): SettingsOwner => ({
  file: config.file,
  port: config.value("port") || config.value("tls-port"),
  dbfilename: config.text("dbfilename"),
});

/** Outside a cluster, the flags of such a node are its whole configuration. */
export const hasOnlyFlags = (config: Config): boolean =>
  config.file === undefined && config.text("aclfile") === "";

/** Returns why a node outside a cluster does not use a settings file, or undefined if it does. */
export function reasonToIgnore(config: Config, path: string): string | undefined {
  if (hasOnlyFlags(config)) return "the node has neither a cluster nor a configuration file";
  const content = readOwner(path);
  if (content === undefined) return "the file is unreadable or damaged";
  // Releases 0.3.0 and 0.4.0 saved the values in the node's own files too.
  if (content.owner === undefined)
    return "the node has left the cluster for which an earlier release wrote the file";
  const [stored, { file, port, dbfilename }] = [content.owner, ownerOf(config)];
  const hasSameData = path === sharedFileOf(config) && stored.dbfilename === dbfilename;
  const isOwner =
    hasSameData || (file !== undefined && stored.file === file) || (port !== 0 && stored.port === port);
  return isOwner
    ? undefined
    : "the file belongs to a node with another configuration file, port and dbfilename";
}

/** Searches the directory, because the operator may have removed `cluster-config-file` together with `cluster-enabled`. */
export function findOwnFile(config: Config): string | undefined {
  const [dir, usual] = [absolute(config.path("dir")), sharedFileOf(config)];
  const names = (config.file !== undefined && tryRead(() => listDirectory(dir))) || [];
  const others = names.filter((name) => name.endsWith(".settings")).map((name) => absolute(name, dir));
  const candidates = new Set([usual, copyOf(usual), ...others]);
  const usable = [...candidates].filter((path) => reasonToIgnore(config, path) === undefined);
  const found = usable.find((path) => isOwnFile(config, path)) ?? usable[0];
  // A copy may lack the latest changes of the node's file.
  return usable.find((path) => copyOf(path) === found) ?? found;
}

/** Several nodes may share a configuration file, but they differ in both their port and their data. */
export function isOwnFile(config: Config, path: string): boolean {
  const [stored, own] = [readOwner(path)?.owner, ownerOf(config)];
  if (stored === undefined || stored.file !== own.file) return false;
  return stored.port === own.port || stored.dbfilename === own.dbfilename;
}

function readOwner(path: string): { readonly owner: SettingsOwner | undefined } | undefined {
  try {
    const content = JSON.parse(tryRead(() => readRegularFile(path)) ?? "") as {
      owner?: SettingsOwner;
    } | null;
    return { owner: content?.owner ?? undefined };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
