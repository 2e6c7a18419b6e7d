// A host refuses an `appendonly no` that would drop keys, unless a later command has replaced that edit.
import { describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import type { HostPlan } from "../../../src/cli/host/host-plan.ts";
import { writeNodeFiles } from "../../../src/cli/host/node-files.ts";
import { Config } from "../../../src/config/config.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";
import { ConfiguredNode } from "../config/configured-node.ts";

const scope = fileScope();

describe.each([false, true])("rewritten: %p", (isRewritten) => {
  function hostAfter(...steps: readonly ("edit" | "yes" | "no")[]): (...flags: string[]) => ConfiguredNode {
    const dir = tempDir(scope);
    const file = `${dir}/host.conf`;
    const plan: Partial<HostPlan> = { dir, config: new Config(), ports: [7000], shareBytes: 2 ** 30 };
    const start = (...flags: string[]): ConfiguredNode =>
      new ConfiguredNode(writeNodeFiles({ ...plan, nodeArgs: [file, ...flags] } as HostPlan)[0]!);
    writeFileSync(file, "");
    const node = start();
    mkdirSync(`${dir}/node-1/appendonlydir`);
    writeFileSync(`${dir}/node-1/appendonlydir/appendonly.aof.1.incr.aof`, "");
    for (const step of steps) {
      if (step === "edit") writeFileSync(file, "appendonly no\n");
      else node.adopt("appendonly", step);
      if (step !== "edit" && isRewritten) node.rewrite();
    }
    return start;
  }

  test("a host starts with its AOF if a command has replaced the edit", () => {
    const start = hostAfter("edit", "yes");
    expect([start(), start()].map(({ config }) => config.flag("appendonly"))).toEqual([true, true]);
  });

  test("a host refuses each start if the latest change disables the AOF", () => {
    const unedited = hostAfter("yes");
    const starts = [
      hostAfter("edit"),
      hostAfter("yes", "edit"),
      hostAfter("edit", "no"),
      () => unedited("--appendonly no"),
    ];
    for (const start of [...starts, ...starts]) expect(start).toThrow("would drop the keys");
  });
});
