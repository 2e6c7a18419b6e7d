// Tests Spool, a temporary file that buffers data on disk. A fault domain owns the timers, sockets and files
// of one node, and closes them when the node crashes.
import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskError, Spool } from "../../../src/io/disk.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";
import { eventually } from "../../support/eventually.ts";
import { filesOpenIn } from "../../support/system/open-files.ts";

test("a spool returns the written data in chunks and leaves no file behind", () => {
  const directory = mkdtempSync(join(tmpdir(), "slotmesh-spool-"));
  try {
    const spool = new Spool(directory);
    expect(readdirSync(directory)).toEqual([]);
    const all = Uint8Array.from({ length: 100_000 }, (_, i) => (i * 7) & 255);
    for (let at = 0; at < all.length; at += 777) spool.write(all.subarray(at, at + 777));
    const read: number[] = [];
    for (let piece = spool.read(4096); piece !== undefined; piece = spool.read(4096)) read.push(...piece);
    expect(Buffer.from(read).equals(Buffer.from(all))).toBe(true);
    spool.close();
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("a spool is closed exactly once when its fault domain fails", async () => {
  const directory = mkdtempSync(join(tmpdir(), "slotmesh-spool-"));
  try {
    const domain = new FaultDomain(() => {});
    const make = (): Spool => domain.within(() => new Spool(directory));
    make().close();
    const allClosed = (): Promise<unknown> => eventually(() => filesOpenIn(directory) === 0);
    await allClosed(); // the close happens on another thread
    const spool = make();
    spool.write(Uint8Array.of(1));
    expect(filesOpenIn(directory)).toBe(1);
    domain.fail("why");
    expect(filesOpenIn(directory)).toBe(0);
    const another = new Spool(directory); // reuses the freed file descriptor
    expect(() => spool.write(Uint8Array.of(2))).toThrow(DiskError);
    spool.close();
    expect(filesOpenIn(directory)).toBe(1);
    another.close();
    make();
    await allClosed();
    expect(readdirSync(directory)).toEqual([]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("a missing directory throws DiskError", () => {
  expect(() => new Spool("/nowhere/at/all")).toThrow(DiskError);
});
