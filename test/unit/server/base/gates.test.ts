// Tests that the gates follow the node's conditions without being refreshed.
import { expect, test } from "bun:test";
import { commandTable } from "../../../../src/commands/families.ts";
import { Config } from "../../../../src/config/config.ts";
import { Conditions } from "../../../../src/server/base/conditions.ts";
import {
  Gates,
  NEEDS_ACKS,
  NEEDS_DISK,
  NEEDS_FRESH,
  NEEDS_LOADED,
  NEEDS_WRITABLE,
} from "../../../../src/server/base/gates.ts";
import { NodeRole } from "../../../../src/server/base/role.ts";

function setUp(): { config: Config; conditions: Conditions; isClosed: (gate: number) => boolean } {
  const config = new Config();
  expect(
    config.set([
      ["replica-serve-stale-data", "no"],
      ["save", "60 1"],
    ]),
  ).toBeUndefined();
  const conditions = new Conditions(config, new NodeRole());
  const gates = new Gates(commandTable, conditions);
  return { config, conditions, isClosed: (gate) => (gates.closed & gate) !== 0 };
}

test.each([
  ["isStarting", NEEDS_LOADED],
  ["isLoadingSync", NEEDS_LOADED],
  ["isMasterLinkDown", NEEDS_FRESH],
  ["areKeysUnavailable", NEEDS_ACKS],
  ["hasSaveFailed", NEEDS_DISK],
] as const)("%s closes and opens its gate", (name, gate) => {
  const { conditions, isClosed } = setUp();
  expect(isClosed(gate)).toBe(false);
  conditions[name].value = true;
  expect(isClosed(gate)).toBe(true);
  conditions[name].value = false;
  expect(isClosed(gate)).toBe(false);
});

test("the disk gate stays closed until both AOF errors are cleared", () => {
  const { conditions, isClosed } = setUp();
  conditions.aofWriteError.value = conditions.aofBaseError.value = "No space left on device";
  conditions.aofWriteError.value = undefined;
  expect(isClosed(NEEDS_DISK)).toBe(true);
  conditions.aofBaseError.value = undefined;
  expect(isClosed(NEEDS_DISK)).toBe(false);
});

test("the write gate follows min-replicas-to-write and the number of good replicas", () => {
  const { config, conditions, isClosed } = setUp();
  config.set([["min-replicas-to-write", "1"]]);
  expect(isClosed(NEEDS_WRITABLE)).toBe(true);
  conditions.countGoodReplicas = () => 1;
  conditions.replicaLagChanged.emit();
  expect(isClosed(NEEDS_WRITABLE)).toBe(false);
});
