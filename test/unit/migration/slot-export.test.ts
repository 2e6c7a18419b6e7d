// Tests the source's state machine of an atomic slot migration, with a target that does not reply or replies
// unexpectedly.
import { expect, test } from "bun:test";
import type { TransferStatus } from "../../../src/cluster/requests/ownership-transfer.ts";
import { SlotExport, type ExportEffect, type ExportEvent } from "../../../src/migration/slot-export.ts";

const ID = "1".repeat(40);
const SOURCE = "a".repeat(40);

/** A source state machine with a simulated clock. */
class Source {
  nowMs = 0;
  readonly machine: SlotExport;

  constructor(phase?: "unconfirmed") {
    this.machine = new SlotExport(ID, SOURCE, [0, 99], 0, phase);
  }

  step(event: ExportEvent): readonly ExportEffect[] {
    return this.machine.step(event, this.nowMs);
  }

  receive(line: string): readonly ExportEffect[] {
    return this.step({ type: "answered", line, lagBytes: 0 });
  }

  wait(forMs: number, fate: TransferStatus = "open"): readonly ExportEffect[] {
    const effects: ExportEffect[] = [];
    for (const endAtMs = this.nowMs + forMs; this.nowMs < endAtMs;) {
      this.nowMs += 100;
      effects.push(...this.step({ type: "tick", fate }));
    }
    return effects;
  }

  /** Advances the migration until the source has asked the target to take ownership. */
  requestTransfer(): this {
    this.step({ type: "connected" });
    this.receive("+OK");
    this.step({ type: "copied" });
    this.step({ type: "announced" });
    this.receive(":1 7");
    this.step({ type: "held" });
    return this;
  }
}

test("a target that stops accepting keys times out, but a slow target does not", () => {
  const source = new Source();
  source.step({ type: "connected" });
  source.receive("+OK");
  const takeSlowly = (): void => {
    for (let n = 0; n < 5; n++) {
      source.wait(9000);
      source.machine.onProgress(source.nowMs);
    }
  };
  takeSlowly();
  expect(source.machine.phase).toBe("snapshot");
  source.step({ type: "copied" });
  source.step({ type: "announced" });
  takeSlowly();
  expect(source.machine.phase).toBe("streaming");
  expect(source.wait(11_000)).toContainEqual({ type: "disconnect" });
  expect(source.machine).toMatchObject({
    phase: "failed",
    message: "timed out waiting for the target to reply",
  });
});

test("the source waits for a target that is still preparing, as long as the target sends keepalives", () => {
  const source = new Source();
  source.step({ type: "connected" });
  for (let n = 0; n < 5; n++) {
    source.wait(9000);
    expect(source.receive("")).toEqual([]);
  }
  expect(source.receive("+OK")).toEqual([{ type: "copy" }]);
});

test("if the target needs a new epoch, the source serves the slots until the target has reserved that epoch", () => {
  const source = new Source().requestTransfer();
  source.nowMs = 5;
  expect(source.receive("-EPOCH")).toEqual([
    { type: "release", isInDoubt: false },
    { type: "send", words: ["MARK", 2] },
  ]);
  expect(source.machine.phase).toBe("streaming");
  source.nowMs = 50;
  expect(source.receive(":2 9")).toEqual([{ type: "hold", epoch: 9 }]);
  expect(source.step({ type: "held" })).toEqual([{ type: "send", words: ["TAKE", 9] }]);
  source.nowMs = 53;
  source.step({ type: "tick", fate: "given" });
  expect(source.machine).toMatchObject({ phase: "done", pauseMs: 3 });
});

test("after an unknown transfer outcome, the source keeps asking the target and ignores other replies", () => {
  for (const source of [new Source("unconfirmed"), new Source().requestTransfer()]) {
    if (source.machine.phase === "transferring") source.step({ type: "closed", reason: "broken" });
    expect(source.machine.phase).toBe("unconfirmed");
    source.step({ type: "connected" });
    for (const line of ["-LOADING", "-NOAUTH", "-ERR the slots are a third node's", "+OK"])
      expect(source.receive(line)).toEqual([]);
    expect(source.wait(1500)).toContainEqual({ type: "connect" });
    expect(source.step({ type: "connected" })).toEqual([
      { type: "send", words: ["OUTCOME", ID, SOURCE, 0, 99] },
    ]);
    expect(source.receive("+NEVER")).toContainEqual({ type: "release", isInDoubt: false });
    expect(source.machine.phase).toBe("failed");
  }
});

test("the source takes the slots back from a forgotten target as soon as it can save a new epoch", () => {
  const source = new Source().requestTransfer();
  source.step({ type: "closed", reason: "broken" });
  const release = { type: "release", isInDoubt: true } as const;
  expect(source.wait(300, "abandoned")).toEqual([release, release, release]);
  expect(source.machine.phase).toBe("unconfirmed");
  source.step({ type: "released" });
  expect(source.machine.phase).toBe("failed");
});

test("an unreachable target is retried repeatedly, with one connection at a time", () => {
  const source = new Source("unconfirmed");
  const tries = source.wait(10_000, "targetFailed").map(({ type }) => type);
  expect(tries.length).toBeGreaterThan(10);
  expect(tries).toEqual(tries.map((_, n) => (n % 2 === 0 ? "disconnect" : "connect")));
  expect(source.wait(100, "abandoned")).toEqual([{ type: "release", isInDoubt: true }]);
});

test("a target that is marked as failed but is reachable is still asked for the outcome", () => {
  const source = new Source().requestTransfer();
  expect(source.wait(500, "targetFailed")).toEqual([]);
  source.step({ type: "closed", reason: "broken" });
  expect(source.wait(100, "targetFailed")).toEqual([{ type: "connect" }]);
  source.step({ type: "connected" });
  expect(source.wait(500, "targetFailed")).toEqual([]);
  expect(source.receive("+TAKEN 7")).toEqual([{ type: "give", epoch: 7 }]);
});

test("after TAKEN, the source keeps asking until the cluster state confirms the transfer", () => {
  const source = new Source().requestTransfer();
  expect(source.receive("+TAKEN 7")).toEqual([{ type: "give", epoch: 7 }]);
  source.step({ type: "tick", fate: "open" });
  expect(source.machine.isOver).toBe(false);
  source.step({ type: "closed", reason: "by the target" });
  expect(source.wait(200)).toContainEqual({ type: "connect" });
  source.step({ type: "tick", fate: "given" });
  expect(source.machine).toMatchObject({ phase: "done", message: "" });
});

test("a long wait for the target's indexes does not raise the lag at which the source pauses the slots", () => {
  const source = new Source();
  source.step({ type: "connected" });
  source.receive("+OK");
  source.step({ type: "copied" });
  source.step({ type: "announced" });
  for (let second = 0; second < 30; second++) {
    source.wait(1000);
    expect(source.receive("+INDEXING")).toEqual([]);
  }
  const reply = { type: "answered", line: ":1 7", lagBytes: 100_000 } as const;
  expect(source.step(reply)).toEqual([{ type: "send", words: ["MARK", 2] }]);
  expect(source.receive(":2 7")).toEqual([{ type: "hold", epoch: 7 }]);
});

test("the source sends no MARK until its replicas know of the migration, and does not wait for them forever", () => {
  const source = new Source();
  source.step({ type: "connected" });
  source.receive("+OK");
  expect(source.step({ type: "copied" })).toEqual([{ type: "announce" }]);
  expect(source.wait(10_000)).toEqual([]);
  source.wait(100);
  expect(source.machine).toMatchObject({
    phase: "failed",
    message: "timed out waiting for the replicas of the source",
  });
});
