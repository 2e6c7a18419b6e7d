// A node keeps the cluster's users and settings when it starts without nodes.conf, or with cluster mode off: its own
// files lack them, and they may protect its keys or enable its AOF. Nodes can share a directory, so the file names its owner.
import { basename } from "node:path";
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

/** The settings file of a standalone server that has taken its values from another node's file. */
export const ownCopyOf = (config: Config): string =>
  absolute(`${basename(config.file ?? "standalone")}.settings`, absolute(config.path("dir")));

export const ownerOf = (config: Config): SettingsOwner => ({
  file: config.file,
  port: config.value("port") || config.value("tls-port"),
  dbfilename: config.text("dbfilename"),
});

/** Several nodes may share a configuration file, but they differ in both their port and their data. */
export const isSameNode = (a: SettingsOwner, b: SettingsOwner): boolean =>
  a.file === b.file && (a.port === b.port || a.dbfilename === b.dbfilename);

/** Outside a cluster, the flags of such a node are its whole configuration. */
export const hasOnlyFlags = (config: Config): boolean =>
  config.file === undefined && config.text("aclfile") === "";

/** Returns why a node outside a cluster does not use a settings file, or undefined if it does. */
export function reasonToIgnore(config: Config, path: string): string | undefined {
  if (hasOnlyFlags(config)) return "the node has neither a cluster nor a configuration file";
  const content = readContent(path);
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
  const candidates = new Set([usual, ownCopyOf(config), ...others]);
  const usable = [...candidates].filter((path) => reasonToIgnore(config, path) === undefined);
  const isOwn = (path: string): boolean => {
    const owner = readContent(path)?.owner;
    return owner !== undefined && isSameNode(owner, ownerOf(config));
  };
  return usable.find(isOwn) ?? usable[0];
}

function readContent(path: string): { readonly owner: SettingsOwner | undefined } | undefined {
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
