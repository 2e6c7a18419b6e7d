// Checks the packed package with arethetypeswrong and publint. No rule is ignored.
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { beforeAll, expect, test } from "bun:test";
import { publint } from "publint";
import { fileScope } from "../../support/cleanup.ts";
import { succeeds } from "../../support/install/installs.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const packed = `${tempDir(fileScope())}/slotmesh.tgz`;

// The `prepare` script would build dist/ again.
beforeAll(() => succeeds([process.execPath, "pm", "pack", "--ignore-scripts", "--filename", packed], ROOT));

test("arethetypeswrong finds no problem in any entry", async () => {
  const result = await checkPackage(createPackageFromTarballData(await Bun.file(packed).bytes()));
  if (result.types === false) throw new Error("the package has no types");
  expect(Object.keys(result.entrypoints)).toEqual([".", "./intercept", "./vitest", "./package.json"]);
  expect(result.problems).toEqual([]);
});

test("publint reports no error, warning or suggestion", async () => {
  const { messages } = await publint({ pack: { tarball: await Bun.file(packed).arrayBuffer() } });
  expect(messages).toEqual([]);
});
