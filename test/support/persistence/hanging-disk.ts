// A preload script for a server. While the file named by SLOTMESH_TEST_HANG exists, no fsync that runs beside the event
// loop returns. The server must run from the sources, so that it shares the replaced module.
import { existsSync } from "node:fs";
import { type Callback, fs, replaceFileSystem } from "../../../src/io/files/file-system.ts";

const POLL_MS = 20;
const real = fs;
const isHanging = (): boolean => existsSync(process.env["SLOTMESH_TEST_HANG"]!);

const delayed = (name: "fsync" | "fdatasync") =>
  function sync(file: number, done: Callback): void {
    if (isHanging()) setTimeout(sync, POLL_MS, file, done);
    else real[name](file, done);
  };

replaceFileSystem({
  ...real,
  fsync: delayed("fsync"),
  fdatasync: delayed("fdatasync"),
  kernel: {
    tryLock: () => true,
    // The kernel resolves the descriptor at once, so the caller may close it while the fsync runs.
    beginSync(file) {
      real.fdatasyncSync(file);
      return { wait: () => !isHanging() };
    },
  },
});
