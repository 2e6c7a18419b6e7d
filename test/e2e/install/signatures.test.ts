// Checks the code signatures of the macOS executables. The same checks must accept the signature of Bun itself.
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { withAdHocSignature } from "../../../src/tooling/mach-o-signature.ts";
import { provideRuntime } from "../../../src/tooling/targets.ts";
import { fileScope } from "../../support/cleanup.ts";
import { succeeds } from "../../support/install/installs.ts";
import { longTest } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

function expectValidSignature(file: Buffer): void {
  const commands = [32];
  while (commands.length < file.readUInt32LE(16))
    commands.push(commands.at(-1)! + file.readUInt32LE(commands.at(-1)! + 4));
  const command = commands.find((at) => file.readUInt32LE(at) === 0x1d)!;
  const start = file.readUInt32LE(command + 8);
  expect(start + file.readUInt32LE(command + 12)).toBe(file.length);
  const linkEdit = commands.find((at) => file.toString("latin1", at + 8, at + 18) === "__LINKEDIT")!;
  const [memorySize, offset, size] = [32, 40, 48].map((at) => Number(file.readBigUInt64LE(linkEdit + at)));
  expect([offset! + size!, memorySize! >= size!]).toEqual([file.length, true]);

  expect(file.toString("hex", start, start + 4)).toBe("fade0cc0");
  const directory = file.subarray(start + file.readUInt32BE(start + 16));
  expect(directory.toString("hex", 0, 4)).toBe("fade0c02");
  const pageBytes = 2 ** directory[39]!;
  const hashes = Array.from({ length: Math.ceil(start / pageBytes) }, (_, i) =>
    createHash("sha256")
      .update(file.subarray(i * pageBytes, Math.min(start, (i + 1) * pageBytes)))
      .digest(),
  );
  const stored = directory.subarray(directory.readUInt32BE(16), directory.readUInt32BE(4));
  expect({
    pageCount: directory.readUInt32BE(28),
    signedBytes: directory.readUInt32BE(32),
    wrongHashes: hashes.filter((hash, i) => !hash.equals(stored.subarray(32 * i, 32 * i + 32))).length,
  }).toEqual({ pageCount: hashes.length, signedBytes: start, wrongHashes: 0 });
}

test.each([8192, 8208])("a program of %d bytes gets a valid signature", (codeBytes) => {
  const file = Buffer.alloc(codeBytes + 16, "code").fill(0, 0, 256);
  const words = { 16: 3, 32: 0x19, 36: 72, 104: 0x19, 108: 72, 144: 4096, 176: 0x1d, 184: codeBytes };
  for (const [at, word] of Object.entries(words)) file.writeUInt32LE(word, Number(at));
  file.write("__TEXT", 40);
  file.write("__LINKEDIT", 112);
  expectValidSignature(withAdHocSignature(file));
});

// slotmesh signs the executable for x64. Bun signs the one for arm64.
for (const target of ["darwin-x64", "darwin-arm64"] as const)
  longTest(`the executable for ${target} has a valid signature`, async () => {
    const path = `${tempDir(scope)}/slotmesh`;
    await succeeds([process.execPath, "run", "build:exe", path, "--target", target], ROOT);
    expectValidSignature(readFileSync(provideRuntime(target)));
    expectValidSignature(readFileSync(path));
  });
