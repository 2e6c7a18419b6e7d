// Derives the newest RDB version that a server reads from its product and release.
import {
  RDB_VERSION,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_PRODUCERS,
  RDB_VERSION_SHARED,
} from "../../assembly/rdb/format.ts";
import type { CopiedShard } from "./deployment.ts";
import type { Product } from "../resp/info-fields.ts";

/** Releases with their RDB versions, newest first. Valkey's own version adds only field expiries. */
const RELEASES: Readonly<
  Record<Exclude<Product, "slotmesh">, readonly (readonly [release: string, rdbVersion: number])[]>
> = {
  Redis: [
    ["8.8", RDB_VERSION_NEWEST],
    ["8.6", RDB_VERSION_PRODUCERS],
    ["7.4", RDB_VERSION_FIELD_EXPIRY],
    ["7.2", RDB_VERSION_SHARED],
  ],
  Valkey: [["7.2", RDB_VERSION_SHARED]],
};

const isAtLeast = (version: string, release: string): boolean =>
  version.localeCompare(release, "en", { numeric: true }) >= 0;

/** Returns a version in Redis's numbering. Assumes Redis 7.0 for an unknown server. */
export function rdbVersionOf({ product, version }: Pick<CopiedShard, "product" | "version">): number {
  if (product === "slotmesh") return RDB_VERSION_NEWEST;
  if (product === undefined || version === undefined) return RDB_VERSION;
  return RELEASES[product].find(([release]) => isAtLeast(version, release))?.[1] ?? RDB_VERSION;
}
