// Runs in a node's process, before the node starts. See stalled-fsync.ts.
import * as fs from "node:fs";
import { basename } from "node:path";
import { replaceFileSystem } from "../../../src/io/files/file-system.ts";
import { STALL_FILE, STALL_MESSAGE } from "./stalled-fsync-protocol.ts";

const POLL_MS = 10;

/** The path at which each file descriptor was last opened. */
const paths = new Map<number, string>();

function mustStall(file: number): boolean {
  const path = paths.get(file) ?? "";
  if (!basename(path).startsWith("nodes.conf") || !fs.existsSync(STALL_FILE)) return false;
  const pattern = fs.readFileSync(STALL_FILE, "utf8");
  // The test may have created the file but not written it yet.
  return pattern !== "" && new RegExp(pattern).test(fs.readFileSync(path, "utf8"));
}

replaceFileSystem({
  ...fs,
  openSync(path, flags, mode) {
    const file = fs.openSync(path, flags, mode);
    paths.set(file, path);
    return file;
  },
  fsyncSync(file) {
    if (mustStall(file)) {
      fs.writeSync(2, `${STALL_MESSAGE}\n`);
      while (fs.existsSync(STALL_FILE)) Bun.sleepSync(POLL_MS);
    }
    fs.fsyncSync(file);
  },
});
