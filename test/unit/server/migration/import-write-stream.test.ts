// Tests the write stream of an atomic slot migration. The source logs writes to migrating slots. The target
// applies the writes to its staging database, which contains imported keys until the import is committed.
// After any sequence of commands, both nodes must have the same keys.
import { expect, test } from "bun:test";
import { IMPORTING_DATABASE, SLOT_COUNT } from "../../../../assembly/abi.ts";
import { SlotLog } from "../../../../src/server/migration/atomic/slot-log.ts";
import type { Node } from "../../../../src/server/node.ts";
import { isProbe } from "../../../conformance/harness/step.ts";
import { mixedStep } from "../../../conformance/keyspace/mixed.stream.ts";
import { streamTo } from "../../../support/migration/slot-import.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { seeded } from "../../../support/random.ts";

const scope = fileScope();
const STEPS = 5000;
const ALL = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);

/**
 * Creates a source and a target node, with all slots migrating. `follow` applies the source's new writes to
 * the target's staging database.
 */
function sourceAndTarget(): { readonly source: Node; readonly target: Node; readonly follow: () => void } {
  // The nodes are solo nodes, but slots migrate only between cluster members, which have one database.
  const directives = { "cluster-enabled": "yes", databases: "1" };
  const [source, target] = [bareNode(scope, directives), bareNode(scope, directives)];
  const stream = streamTo(target);
  const log = new SlotLog(new Uint8Array(SLOT_COUNT).fill(1), {
    admitsDatabase: () => true,
    onWritten: () => {},
    onFlushed: () => {},
  });
  const reader = log.open("target")!;
  source.layers.base.mutations.add(log);
  const follow = (): void => {
    for (const piece of log.peekAll(reader)) {
      target.layers.migration.importStaging.run(() =>
        target.layers.execution.dispatcher.receive(stream, piece),
      );
      log.advance(reader, piece.length);
    }
  };
  return { source, target, follow };
}

test("every write to a migrating slot is applied on the target", async () => {
  await seeded((random) => {
    const { source, target, follow } = sourceAndTarget();
    let client = new Peer(source);
    for (let i = 0; i < STEPS; i++) {
      const step = mixedStep(random, "cluster");
      // Skip probes (generated test steps that are not a single request), FLUSH commands (they abort a
      // migration) and CONFIG (the target would not get the same settings).
      if (isProbe(step) || /^(?:flush|config)/i.test(String(step.args[0]))) continue;
      if (client.ask(...step.args) === "") {
        client.close(); // The command has blocked.
        client = new Peer(source);
      }
      follow();
    }
    expect(target.keys.databases.size(IMPORTING_DATABASE)).toBe(source.keys.databases.size(0));
    target.layers.migration.importStaging.commit(ALL);
    expect(target.layers.base.rdb.digest()).toEqual(source.layers.base.rdb.digest());
  });
}, 60_000);
