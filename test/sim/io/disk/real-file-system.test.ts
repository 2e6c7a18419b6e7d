// Runs the same random operations on the real and the simulated file system, and compares every result.
import { expect, test } from "bun:test";
import { constants } from "node:fs";
import { type FileSystem, fs as realFs } from "../../../../src/io/files/file-system.ts";
import { codeOf } from "../../../../src/io/reason.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import { tempDir } from "../../../support/temp.ts";
import { ManualDisk, ROOT } from "./manual-disk.ts";

const scope = fileScope();
const FILES = ["a", "b", "d/a", "d/b", "d/e/a"];
const DIRECTORIES = ["d", "d/e"];
const FLAGS = ["r", "r+", "w", "w+", "a", "a+", constants.O_RDWR | constants.O_CREAT];

/** Returns one line per operation, with its result or error code. */
function trace(fs: FileSystem, root: string, seed: number): string[] {
  const random = new Random(seed);
  const lines: string[] = [];
  const open: number[] = [];
  const path = (names: readonly string[]): string => `${root}/${random.pick(names)}`;
  const anyPath = (): string => path([...FILES, ...DIRECTORIES, "a/a"]);
  const size = (): number => 1 + random.below(random.pick([20, 600, 10_000]));
  const data = (): Buffer => Buffer.concat([random.bytes(size()), Buffer.alloc(random.pick([0, 0, 9000]))]);
  const position = (): number | undefined => (random.chance(0.5) ? size() : undefined);
  const operations: Readonly<Record<string, () => unknown>> = {
    open: () => open.push(fs.openSync(path(FILES), random.pick(FLAGS))),
    openDirectory: () => fs.closeSync(fs.openSync(path(DIRECTORIES), random.pick(["r", "r+"]))),
    append: () => fs.appendFileSync(path(FILES), data()),
    readFile: () => Bun.hash(fs.readFileSync(anyPath())),
    rename: () => fs.renameSync(path(FILES), path([...FILES, "directory"])),
    remove: () => fs.rmSync(path(FILES), { force: random.chance(0.5) }),
    removeTree: () => random.chance(0.2) && fs.rmSync(path(DIRECTORIES), { recursive: true, force: true }),
    mkdir: () => void fs.mkdirSync(path(DIRECTORIES), { recursive: true }),
    list: () => fs.readdirSync(anyPath()).toSorted(),
    stat: () => {
      const stats = fs.statSync(anyPath());
      return stats.isFile() ? stats.size : stats.isDirectory();
    },
  };
  const descriptorOperations: Readonly<Record<string, (file: number) => unknown>> = {
    close: (file) => fs.closeSync(open.splice(open.indexOf(file), 1)[0]!),
    truncate: (file) => fs.ftruncateSync(file, size()),
    fstat: (file) => [fs.fstatSync(file).size, fs.fstatSync(file).nlink],
    write: (file) => {
      const bytes = data();
      return fs.writeSync(file, bytes, 0, bytes.length, position());
    },
    read: (file) => {
      const into = Buffer.alloc(3 + size(), "?");
      return [fs.readSync(file, into, 3, into.length - 3, position() ?? null), Bun.hash(into)];
    },
  };
  fs.mkdirSync(`${root}/directory`, { recursive: true });
  for (let step = 0; step < 500; step++) {
    const usesDescriptor = open.length > 0 && random.chance(0.4);
    const [name, run] = random.pick(Object.entries(usesDescriptor ? descriptorOperations : operations));
    try {
      lines.push(`${step} ${name}: ${String(run(usesDescriptor ? random.pick(open) : -1))}`);
    } catch (error) {
      lines.push(`${step} ${name}: ${codeOf(error)}`);
    }
  }
  for (const file of open) fs.closeSync(file);
  return lines;
}

test.skipIf(process.platform !== "linux").each(pickSeeds(5))(
  "the results match those of Linux (seed %d)",
  (seed) => {
    expect(trace(new ManualDisk().fs, ROOT, seed)).toEqual(trace(realFs, tempDir(scope), seed));
  },
);

test.skipIf(process.platform !== "linux")("an error has the same fields as an error of node:fs", () => {
  const fieldsOf = (fs: FileSystem): unknown => {
    try {
      return fs.openSync(`${ROOT}/no such file`, "r");
    } catch (error) {
      const { message, code, errno, syscall, path } = error as NodeJS.ErrnoException;
      return { message, code, errno, syscall, path };
    }
  };
  expect(fieldsOf(new ManualDisk().fs)).toEqual(fieldsOf(realFs));
});
