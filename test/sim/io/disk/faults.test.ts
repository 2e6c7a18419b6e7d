// Tests the faults of the simulated disk: killed processes, power failures, a full disk and slow or failing
// fsyncs.
import { expect, test } from "bun:test";
import { AppendFile } from "../../../../src/io/append-file/append-file.ts";
import { recoverFromJournal } from "../../../../src/io/append-file/sync-journal.ts";
import { replaceFile } from "../../../../src/io/disk.ts";
import { syncDirectory } from "../../../../src/io/files/fsync.ts";
import { lockFile } from "../../../../src/io/lock.ts";
import { ManualDisk, ROOT } from "./manual-disk.ts";

const PATH = `${ROOT}/file`;

function withDisk<T>(run: (disk: ManualDisk) => T, seed?: number): T {
  const disk = new ManualDisk(seed);
  const restore = disk.fs.install();
  try {
    return run(disk);
  } finally {
    restore();
  }
}

/** Describes the files with run-length encoding, for example `file=3a2b`. A zero byte is shown as `_`. */
function describeFiles({ volume }: ManualDisk): string {
  const encode = (text: string): string =>
    text.replaceAll("\0", "_").replaceAll(/(.)\1*/g, (run) => run.length + run[0]!);
  return volume
    .list()
    .map((path) => `${path.slice(ROOT.length + 1)}=${encode(String(volume.read(path)))}`)
    .join(" ");
}

/** Returns the distinct states that a power failure leaves after `run`, over many seeds, sorted. */
function outcomesOf(run: (disk: ManualDisk) => void): string[] {
  const outcome = (disk: ManualDisk): string => {
    disk.volume.canZeroTail = false; // tested separately
    run(disk);
    disk.volume.losePower();
    return describeFiles(disk);
  };
  return [...new Set(Array.from({ length: 200 }, (_, seed) => withDisk(outcome, seed)))].toSorted();
}

/** Creates a durable file and opens it. */
function create({ fs, volume }: ManualDisk, text: string, flags = "a"): number {
  volume.write(PATH, text);
  return fs.openSync(PATH, flags);
}

const put = ({ fs }: ManualDisk, file: number, letter: string, count: number): number =>
  fs.writeSync(file, Buffer.alloc(count, letter), 0);

test("a killed process loses its descriptors, locks and background work, but not its writes", () =>
  withDisk((disk) => {
    const file = create(disk, "a");
    const { bootId } = disk.volume;
    put(disk, file, "b", 2);
    expect(lockFile(PATH)).toBeDefined();
    expect(lockFile(PATH)).toBeUndefined();
    disk.fs.close(disk.fs.openSync(PATH, "r"), () => expect.unreachable());
    disk.volume.killProcess();
    disk.finishBackgroundWork();
    expect(() => put(disk, file, "c", 1)).toThrow("EBADF");
    expect(lockFile(PATH)).toBeDefined();
    expect(describeFiles(disk)).toBe("file=1a2b");
    expect(disk.volume.bootId).toBe(bootId);
    disk.volume.losePower();
    expect(disk.volume.bootId).not.toBe(bootId);
  }));

test("unsynced appends survive in order, and are torn only at sector boundaries", () => {
  const outcomes = outcomesOf((disk) => {
    const file = create(disk, "a".repeat(500));
    put(disk, file, "b", 600);
    put(disk, file, "c", 5);
  });
  expect(outcomes).toEqual(
    ["500a", "500a12b", "500a524b", "500a600b", "500a600b5c"].map((text) => `file=${text}`),
  );
});

test("with canZeroTail, the size may cover missing data up to the end of the last allocated block", () => {
  const outcomes = outcomesOf((disk) => {
    disk.volume.canZeroTail = true;
    put(disk, create(disk, "a".repeat(4000)), "b", 200);
  });
  expect(outcomes).toEqual(["file=4000a", "file=4000a200b", "file=4000a96_", "file=4000a96b"]);
});

test("overwritten sectors survive independently", () => {
  const outcomes = outcomesOf((disk) => put(disk, create(disk, "a".repeat(1024), "r+"), "b", 1024));
  expect(outcomes).toEqual(["file=1024a", "file=1024b", "file=512a512b", "file=512b512a"]);
});

test("a file that is truncated and rewritten never mixes old and new data", () => {
  const outcomes = outcomesOf((disk) => put(disk, create(disk, "a".repeat(1024), "w"), "b", 1024));
  expect(outcomes).toEqual(["file=", "file=1024a", "file=1024b", "file=512b"]);
});

test.each([
  [true, ["file=1a1b", "file=1a1b1c"]],
  [false, ["file=1a", "file=1a1b", "file=1a1b1c"]],
])("a background fsync covers only earlier writes (finished: %p)", (hasFinished, expected) => {
  const outcomes = outcomesOf((disk) => {
    const file = create(disk, "a");
    put(disk, file, "b", 1);
    disk.fs.fdatasync(file, () => {});
    put(disk, file, "c", 1);
    if (hasFinished) disk.finishBackgroundWork();
  });
  expect(outcomes).toEqual(expected);
});

test("creations, renames and unlinks are atomic and ordered, and need a directory fsync", () => {
  const change = (disk: ManualDisk): void => {
    disk.volume.write("old", "o");
    create(disk, "a");
    const file = disk.fs.openSync(`${ROOT}/new`, "w");
    put(disk, file, "b", 1);
    disk.fs.fsyncSync(file);
    disk.fs.renameSync(`${ROOT}/new`, PATH);
    disk.fs.rmSync(`${ROOT}/old`);
  };
  expect(outcomesOf(change)).toEqual([
    "file=1a new=1b old=1o",
    "file=1a old=1o",
    "file=1b",
    "file=1b old=1o",
  ]);
  expect(outcomesOf((disk) => syncDirectory(PATH, () => change(disk)))).toEqual(["file=1b"]);
});

test("replaceFile survives a power failure only if it is durable", () => {
  const replace = (isDurable: boolean) => (disk: ManualDisk) => {
    create(disk, "a");
    replaceFile(PATH, "bb", isDurable);
  };
  expect(outcomesOf(replace(true))).toEqual(["file=2b"]);
  expect(outcomesOf(replace(false))).toContain("file=");
});

test("the sync journal restores the appends that a power failure removes from the main file", () => {
  const append = (disk: ManualDisk): void => {
    create(disk, "");
    const file = new AppendFile(PATH, false, true);
    for (const letter of "abc") {
      file.append([Buffer.alloc(2, letter)]);
      file.syncWithin(2, (problem) => expect(problem).toBeUndefined());
      disk.finishBackgroundWork(); // the first sync creates the journal
    }
    disk.volume.losePower();
  };
  const deleteJournal = (disk: ManualDisk): void => {
    append(disk);
    syncDirectory(PATH, () => disk.fs.rmSync(`${PATH}.journal`));
  };
  expect(outcomesOf(deleteJournal)).toEqual(["file=2a", "file=2a2b", "file=2a2b2c"]);
  const recover = (disk: ManualDisk): void => {
    append(disk);
    recoverFromJournal(PATH);
  };
  expect(outcomesOf(recover)).toEqual(["file=2a2b2c"]);
});

test("a full disk cuts a write short, allows overwrites, and counts a deleted file until it is closed", () =>
  withDisk((disk) => {
    const file = create(disk, "aaaa", "r+");
    disk.volume.capacityBytes = 10;
    expect(put(disk, file, "b", 15)).toBe(10);
    expect(() => put(disk, file, "b", 1)).toThrow("ENOSPC");
    expect(disk.fs.writeSync(file, Buffer.from("cc"), 0, 2, 0)).toBe(2);
    disk.fs.rmSync(PATH);
    disk.fs.close(file, () => {});
    expect(disk.volume.usedBytes).toBe(10);
    disk.finishBackgroundWork();
    expect(disk.volume.usedBytes).toBe(0);
  }));

test("an fsync takes fsyncMs, and a limited wait blocks only up to its limit", () =>
  withDisk((disk) => {
    const file = create(disk, "a");
    disk.volume.fsyncMs = 5;
    disk.fs.fsyncSync(file);
    expect(disk.nowMs).toBe(5);
    const sync = disk.fs.kernel.beginSync(file);
    expect([sync.wait(2), disk.nowMs]).toEqual([false, 7]);
    expect([sync.wait(20), disk.nowMs]).toEqual([true, 10]);
  }));

test.each([
  [true, "file=1a4095_1b1c"],
  [false, "file=1a4096b1c"],
])(
  "a failed fsync is reported once per descriptor (dropsFailedWrites: %p)",
  (dropsFailedWrites, expected) => {
    const outcomes = outcomesOf((disk) => {
      const [file, other] = [create(disk, "a"), disk.fs.openSync(PATH, "r")];
      put(disk, file, "b", 4096);
      disk.volume.dropsFailedWrites = dropsFailedWrites;
      disk.volume.failsFsync = true;
      expect(() => disk.fs.fsyncSync(file)).toThrow("EIO");
      disk.volume.failsFsync = false;
      put(disk, file, "c", 1); // makes the second block dirty again
      disk.fs.fsyncSync(file);
      expect(() => disk.fs.fsyncSync(other)).toThrow("EIO");
      disk.fs.fsyncSync(other);
      expect(describeFiles(disk)).toBe("file=1a4096b1c");
    });
    expect(outcomes).toEqual([expected]);
  },
);
