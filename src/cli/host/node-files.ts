// The configuration files in a host's directory:
//
//   common.conf        the host's defaults, the operator's file and the command line, flattened at each start
//   node-N/redis.conf  an `include` of common.conf, and the lines that CONFIG REWRITE has added
//
// CONFIG REWRITE copies every setting to the node's file, where it would hide later edits of the operator's file.
// So a start removes the copies of the settings that have changed in common.conf. The node then decides
// whether such an edit is newer than the cluster's value (config/shared/edits.ts).
import { hasRoomForWarmUp, memoryDirectives } from "../../admin/host/sizing.ts";
import { bytesOf, fromUnicode } from "../../base/byte-text.ts";
import { splitWords } from "../../base/words.ts";
import type { Config } from "../../config/config.ts";
import { hasAofAfterSnapshot } from "../../config/data-files.ts";
import { findDirective } from "../../config/directives.ts";
import { fileLines, isComment } from "../../config/file-text.ts";
import { flatten } from "../../config/flattened.ts";
import { withShared } from "../../config/shared/stored.ts";
import { readSnapshot, tryRead } from "../../config/snapshot.ts";
import { configure } from "../../config/start.ts";
import { absolute, exists, makeDirectory, readText, replaceFile } from "../../io/disk.ts";
import { updatePrivateFile, writePrivateFile } from "../../io/files/private-file.ts";
import { readJournal } from "../../io/journal.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import { makeNodeConfiguration, nodeDirectory } from "../../local-cluster/node-directories.ts";
import { flagsOf } from "../cluster/node-flags.ts";
import type { HostPlan } from "./host-plan.ts";

/** Creates or updates the files, and returns each node's own. Throws a DiskError. */
export function writeNodeFiles(plan: HostPlan): string[] {
  const common = absolute("common.conf", plan.dir);
  const text = flatten(plan.nodeArgs, Object.entries(defaultsOf(plan)));
  const lines = fileLines(text);
  const changed = changedSettings(exists(common) ? fileLines(readEditedFile(common)) : lines, lines);
  const aofLine = lines.findLast((line) => settingOn(line) === "appendonly")!;
  if (changed.has("appendonly") && /no$/i.test(aofLine))
    for (const i of plan.ports.keys()) requireCurrentSnapshot(plan.config, nodeDirectory(plan.dir, i));
  const files = plan.ports.map((_, i) => {
    const dir = nodeDirectory(plan.dir, i);
    const path = absolute("redis.conf", dir);
    makeDirectory(dir);
    if (!exists(path)) writePrivateFile(path, "");
    const own = fileLines(readEditedFile(path));
    const kept = own.filter((line) => !changed.has(settingOn(line)));
    if (kept.length < own.length) replaceFile(path, bytesOf(`${kept.join("\n")}\n`));
    return makeNodeConfiguration(dir, common);
  });
  // Last, so that an interrupted start finds the same changes again.
  updatePrivateFile(common, text);
  return files;
}

/** A node without an AOF loads only its snapshot, and a host with an AOF writes none by default. */
function requireCurrentSnapshot(config: Config, dir: string): void {
  const aofDir = absolute(config.path("appenddirname"), dir);
  if (hasAofAfterSnapshot(config, dir) && !isAofEditReplaced(dir))
    throw new StartError(
      `appendonly no would drop the keys in ${aofDir}: start with the AOF, run slotmesh config set appendonly no, and then SAVE on each node`,
    );
}

/** True if `slotmesh config set appendonly yes` came after the operator's `appendonly no`. */
function isAofEditReplaced(dir: string): boolean {
  const args = [fromUnicode(absolute("redis.conf", dir)), ...flagsOf({ dir })];
  // Directives can conflict here, because the flags with the node's ports are missing.
  const config = tryRead(() => withShared(configure(args, undefined, "server", { refuse: () => {} })));
  if (config?.shared?.usesEntry("appendonly") !== true || !config.flag("appendonly")) return false;
  // The node knows only the host's previous command line, so a new flag is always the latest change.
  return readSnapshot(config, true)?.included.flag("appendonly") === false;
}

function defaultsOf({ config, shareBytes, isInsecure }: HostPlan): Record<string, string> {
  return {
    appendonly: "yes",
    save: "",
    ...(isInsecure && { "protected-mode": "no" }),
    // A solo node would accept keys before it joins. The placement decides where replicas go.
    "cluster-solo": "no",
    "cluster-allow-replica-migration": "no",
    ...memoryDirectives(shareBytes),
    // A node sees only the memory limit of the whole host.
    ...(!hasRoomForWarmUp(shareBytes, config.number("maxmemory") || undefined) && { "warm-up": "no" }),
  };
}

/** Returns the directive that a line sets, or `user NAME`. Returns an empty string for other lines. */
function settingOn(line: string): string {
  const [first = "", second] = isComment(line) ? [] : (splitWords(line) ?? []);
  return first.toLowerCase() === "user" ? `user ${second}` : (findDirective(first) ?? "");
}

function changedSettings(before: readonly string[], after: readonly string[]): Set<string> {
  const valueIn = (lines: readonly string[], setting: string): string =>
    lines.filter((line) => settingOn(line) === setting).join("\n");
  const settings = new Set([...before, ...after].map(settingOn).filter(Boolean));
  return new Set([...settings].filter((setting) => valueIn(before, setting) !== valueIn(after, setting)));
}

/** True if a stopped node's nodes.conf lists other nodes. */
export function hasSavedPeers(config: Config): boolean {
  const path = absolute(config.path("cluster-config-file"), config.path("dir"));
  if (!exists(path)) return false;
  const text = readText(path);
  // After a crash, only the journal may have the latest peers.
  const lines = fileLines(readJournal(path, text) ?? text);
  return lines.filter((line) => /^[0-9a-f]{40} /.test(line)).length > 1;
}
