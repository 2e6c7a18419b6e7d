// Tests file operations under the simulated errors and rules of Windows, macOS and unusual mounts.
import { describe, expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { AppendFile } from "../../../../src/io/append-file/append-file.ts";
import { type DiskError, replaceFile } from "../../../../src/io/disk.ts";
import { lockFile } from "../../../../src/io/lock.ts";
import { libc } from "../../../../src/io/native.ts";
import { NewFile } from "../../../../src/io/new-file.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import {
  failingDirectorySync,
  type FsCalls,
  realFs,
  systemError,
  withFs,
  withPlatform,
  withWindowsFs,
} from "../../../support/persistence/file-systems.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newPath = (): string => join(tempDir(scope), "file");

function newFile(path: string, text: string): NewFile {
  const file = new NewFile(path, true);
  file.write(Buffer.from(text));
  return file;
}

const finishLater = (file: NewFile): Promise<DiskError | undefined> =>
  new Promise((done) => file.finishLater(done));

async function replaceInEveryWay(path: string): Promise<void> {
  replaceFile(path, "first");
  expect(fs.readFileSync(path, "utf8")).toBe("first");
  newFile(path, "second").finish();
  expect(fs.readFileSync(path, "utf8")).toBe("second");
  expect(await finishLater(newFile(path, "third"))).toBeUndefined();
  expect(fs.readFileSync(path, "utf8")).toBe("third");
}

/**
 * Starts a cluster node with an append-only file, saves an RDB, rewrites the AOF and stops the node. Then
 * does the same again with the same directory.
 */
async function runNode(): Promise<void> {
  const directives = { dir: tempDir(scope), appendonly: "yes", appendfsync: "always", save: "" };
  for (const count of [1, 2]) {
    const node = bareNode(scope, directives, true);
    loadDump(node);
    node.aof.begin();
    const peer = new Peer(node);
    for (const request of ["INCR n", "SAVE", "BGSAVE", "SAVE", "BGREWRITEAOF"])
      peer.submit(...request.split(" "));
    await eventually(() => !node.aof.isRewriting && !node.persistence.isSaving);
    expect([node.aof.rewriter.lastSucceeded, node.persistence.lastSucceeded]).toEqual([true, true]);
    await eventually(() => peer.peek().includes("rewriting started"));
    expect(peer.takeOutput()).toStartWith(`:${count}\r\n+OK\r\n`);
    node.stop();
  }
}

describe("a directory that cannot be synced", () => {
  test.each(["EINVAL", "EBADF", "EPERM", "ENOTSUP"])("%s is ignored", (code) =>
    withFs(failingDirectorySync(code), async () => {
      await replaceInEveryWay(newPath());
      await runNode();
    }),
  );

  test.each(["EISDIR", "EACCES", "EPERM"])("%s from opening it is ignored on Windows", (code) => {
    const openSync: FsCalls["openSync"] = (path, flags, mode) => {
      if (realFs.statSync(path, { throwIfNoEntry: false })?.isDirectory()) throw systemError(code);
      return realFs.openSync(path, flags, mode);
    };
    return withPlatform("win32", () => withFs({ openSync }, () => replaceInEveryWay(newPath())));
  });

  test("an I/O error is reported", () =>
    withFs(failingDirectorySync("EIO"), async () => {
      expect(() => replaceFile(newPath(), "text")).toThrow("Input/output error");
      expect((await finishLater(newFile(newPath(), "text")))?.reason).toBe("Input/output error");
    }));
});

describe("Windows", () => {
  test("an existing file is replaced", () => withWindowsFs(() => replaceInEveryWay(newPath())));

  test("a node saves, rewrites its AOF and restarts", () => withWindowsFs(runNode));

  test("a save can start right after another was aborted", () =>
    withWindowsFs(() => {
      const path = newPath();
      newFile(path, "aborted").abandon();
      newFile(path, "saved").finish();
      expect(fs.readdirSync(join(path, ".."))).toEqual(["file"]);
      expect(fs.readFileSync(path, "utf8")).toBe("saved");
    }));

  test("a rename is retried while another process has the target open", () => {
    let failures = 3;
    const renameSync: FsCalls["renameSync"] = (from, to) => {
      if (failures-- > 0) throw systemError("EPERM");
      realFs.renameSync(from, to);
    };
    return withPlatform("win32", () => withFs({ renameSync }, () => replaceInEveryWay(newPath())));
  });

  test("a target that stays open is reported and keeps its content", () =>
    withWindowsFs(() => {
      const path = newPath();
      replaceFile(path, "old");
      const reader = fs.openSync(path, "r");
      expect(() => replaceFile(path, "new")).toThrow("Operation not permitted");
      fs.closeSync(reader);
      expect(fs.readFileSync(path, "utf8")).toBe("old");
    }));

  test("a partial append is truncated", () =>
    withWindowsFs(async () => {
      const path = newPath();
      const file = new AppendFile(path, true, true);
      file.append([Buffer.from("whole")]);
      const writeSync = ((descriptor: number, bytes: Uint8Array, at: number) => {
        if (at > 0) throw systemError("ENOSPC");
        return realFs.writeSync(descriptor, bytes, 0, 2);
      }) as typeof fs.writeSync;
      await withFs({ ...fs, writeSync }, () => {
        expect(() => file.append([Buffer.from("partial")])).toThrow("No space left on device");
      });
      expect([file.sizeBytes, fs.readFileSync(path, "utf8")]).toEqual([5, "whole"]);
      file.close();
    }));
});

describe("macOS under Bun", () => {
  const F_FULLFSYNC = 51;

  /**
   * Calls `run` on a simulated macOS, with `fcntl` mocked by `result`. Returns the commands that `fcntl`
   * received.
   */
  async function withFcntl(result: () => number, run: () => Promise<void>): Promise<unknown[]> {
    const fcntl = spyOn(libc as { fcntl(file: number, command: number): number }, "fcntl").mockImplementation(
      result,
    );
    try {
      await withPlatform("darwin", run);
      return fcntl.mock.calls.map(([, command]) => command);
    } finally {
      fcntl.mockRestore();
    }
  }

  test("every sync flushes the drive's cache", async () => {
    const commands = await withFcntl(
      () => 0,
      async () => {
        await replaceInEveryWay(newPath()); // three file syncs and three directory syncs
        const file = new AppendFile(newPath(), true, true);
        file.append([Buffer.from("one")]);
        file.syncNow();
        file.append([Buffer.from("two")]);
        await new Promise((done) => file.sync(done));
        file.close();
      },
    );
    expect(commands).toEqual(Array.from({ length: 8 }, () => F_FULLFSYNC));
  });

  test("a file system without F_FULLFSYNC gets a plain fsync", async () => {
    const setEinval = (): number => libc!.flock(0, 0);
    expect(await withFcntl(setEinval, () => replaceInEveryWay(newPath()))).toHaveLength(6);
  });

  test("any other failure of F_FULLFSYNC is reported", async () => {
    const setEbadf = (): number => libc!.close(-1);
    await withFcntl(setEbadf, async () => {
      expect(() => replaceFile(newPath(), "text")).toThrow("Bad file descriptor");
    });
  });
});

describe("a failed flock", () => {
  function lockWith(fail: () => number): ReturnType<typeof lockFile> {
    const flock = spyOn(libc!, "flock").mockImplementation(fail);
    try {
      return lockFile(newPath());
    } finally {
      flock.mockRestore();
    }
  }

  test("on a file system without locks names the cause", () => {
    const { flock } = libc!;
    expect(() => lockWith(() => flock(0, 0))).toThrow("its file system has no locks (EINVAL)");
  });

  test("with any other error reports that error", () => {
    expect(() => lockWith(() => libc!.close(-1))).toThrow("EBADF");
  });
});
