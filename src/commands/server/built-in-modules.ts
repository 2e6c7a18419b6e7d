// The Redis modules whose commands are built into slotmesh. Clients look for these names in MODULE LIST, HELLO and
// INFO to detect the commands.
import type { Field } from "../../resp/info-fields.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Group } from "../row.ts";

export interface BuiltInModule {
  readonly name: string;
  /** The version whose replies slotmesh follows: major * 10000 + minor * 100 + patch. */
  readonly version: number;
  /** The groups of the module's commands. */
  readonly groups: readonly Group[];
}

export const BUILT_IN_MODULES: readonly BuiltInModule[] = [
  { name: "ReJSON", version: 80_800, groups: ["json"] },
  { name: "bf", version: 80_800, groups: ["bf", "cf", "cms", "topk", "tdigest"] },
  { name: "search", version: 80_002, groups: ["search"] },
  { name: "timeseries", version: 81_000, groups: ["timeseries"] },
  { name: "vectorset", version: 1, groups: ["vectorset"] },
];

export const moduleOf = (group: Group): BuiltInModule | undefined =>
  BUILT_IN_MODULES.find((module) => module.groups.includes(group));

/** Writes the reply of MODULE LIST. Like Redis's own built-in module, these have an empty path. */
export function writeModules(modules: readonly BuiltInModule[], reply: Reply): void {
  reply.array(modules.length);
  for (const { name, version } of modules) {
    reply.map(4);
    reply.bulk("name");
    reply.bulk(name);
    reply.bulk("ver");
    reply.integer(version);
    reply.bulk("path");
    reply.bulk("");
    reply.bulk("args");
    reply.array(0);
  }
}

/** Returns the Modules section of INFO. */
export const moduleFields = (modules: readonly BuiltInModule[]): readonly Field[] =>
  modules.map(({ name, version }) => [
    "module",
    { name, ver: version, api: 1, filters: 0, usedby: "[]", using: "[]", options: "[]" },
  ]);
