// A node keeps the cluster's users and settings when it starts without nodes.conf, or with cluster mode off: its own
// files lack them, and they may protect its keys or enable its AOF. Nodes can share a directory, so the file names its owner.
import { absolute, listDirectory } from "../../io/disk.ts";
import type { Config } from "../config.ts";
import { readRegularFile, tryRead } from "../snapshot.ts";

export interface SettingsOwner {
  readonly file: string | undefined;
  readonly port: number;
}

export const nodesFileOf = (config: Config): string =>
  absolute(config.path("cluster-config-file"), absolute(config.path("dir")));

export const sharedFileOf = (config: Config): string => `${nodesFileOf(config)}.settings`;

export const ownerOf = (config: Config): SettingsOwner => ({
  file: config.file,
  port: config.value("port") || config.value("tls-port"),
});

/**
 * False for a node that has only flags, which are its whole configuration outside a cluster. Also false for a file of
 * release 0.3.0 or 0.4.0, which names no owner: these releases saved the values in the node's own files too.
 */
export function isOwnerOf(config: Config, path: string): boolean {
  if (config.file === undefined && config.text("aclfile") === "") return false;
  const [stored, { file, port }] = [readOwner(path), ownerOf(config)];
  return (file !== undefined && stored?.file === file) || (port !== 0 && stored?.port === port);
}

/** Searches the directory, because the operator may have removed `cluster-config-file` together with `cluster-enabled`. */
export function findOwnFile(config: Config): string | undefined {
  const [dir, usual] = [absolute(config.path("dir")), sharedFileOf(config)];
  const names = (config.file !== undefined && tryRead(() => listDirectory(dir))) || [];
  const others = names.filter((name) => name.endsWith(".settings")).map((name) => absolute(name, dir));
  return [usual, ...others].find((path) => isOwnerOf(config, path));
}

function readOwner(path: string): SettingsOwner | undefined {
  try {
    return (JSON.parse(tryRead(() => readRegularFile(path)) ?? "null") as { owner?: SettingsOwner } | null)
      ?.owner;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
