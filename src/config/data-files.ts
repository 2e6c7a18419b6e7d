// Compares the ages of a node's data files.
import { absolute, changedAtMs, exists, listDirectory } from "../io/disk.ts";
import type { Config } from "./config.ts";

/** True if a node that starts without its AOF would lack the latest writes. */
export function hasAofAfterSnapshot(config: Config, dir: string): boolean {
  const aofDir = absolute(config.path("appenddirname"), dir);
  const snapshot = absolute(config.path("dbfilename"), dir);
  const savedAtMs = exists(snapshot) ? changedAtMs(snapshot) : 0;
  return listDirectory(aofDir).some(
    (name) => name.endsWith(".aof") && changedAtMs(absolute(name, aofDir)) > savedAtMs,
  );
}
