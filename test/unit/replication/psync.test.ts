// Tests how a master chooses between a partial resync and a full sync when it receives PSYNC.
import { describe, expect, test } from "bun:test";
import { History, NO_ID } from "../../../src/replication/history.ts";
import { answerPsync } from "../../../src/replication/psync.ts";

const A = "a".repeat(40);
const B = "b".repeat(40);
const kept = { start: 100, end: 500 };

describe("a master's reply to PSYNC", () => {
  test("is a partial resync from any offset in the backlog, including its end", () => {
    const history = new History(A);
    expect(answerPsync({ replId: A, offset: 101 }, history, kept)).toEqual({
      type: "partial",
      position: 100,
    });
    expect(answerPsync({ replId: A.toUpperCase(), offset: 501 }, history, kept)).toEqual({
      type: "partial",
      position: 500,
    });
  });

  test("is a full sync for an offset outside the backlog", () => {
    const history = new History(A);
    for (const offset of [100, 502, -1, 0, Number.NaN]) {
      expect(answerPsync({ replId: A, offset }, history, kept).type).toBe("full");
    }
    expect(answerPsync({ replId: A, offset: 101 }, history, undefined).type).toBe("full");
  });

  test("is a full sync for an unknown or null replication ID", () => {
    const history = new History(A);
    expect(answerPsync({ replId: B, offset: 200 }, history, kept).type).toBe("full");
    expect(answerPsync({ replId: "?", offset: -1 }, history, kept).type).toBe("full");
    expect(answerPsync({ replId: NO_ID, offset: 200 }, history, kept).type).toBe("full");
  });

  test("accepts the previous replication ID only up to the offset at which it ended", () => {
    const history = new History(A);
    history.shift(B, 300);
    expect(history).toMatchObject({ replId: B, replId2: A, secondOffset: 301 });
    expect(answerPsync({ replId: A, offset: 301 }, history, kept)).toEqual({
      type: "partial",
      position: 300,
    });
    expect(answerPsync({ replId: A, offset: 302 }, history, kept).type).toBe("full");
    expect(answerPsync({ replId: B, offset: 302 }, history, kept)).toEqual({
      type: "partial",
      position: 301,
    });
    history.renew(A);
    expect(answerPsync({ replId: B, offset: 200 }, history, kept).type).toBe("full");
  });

  test("accepts the last eight IDs, each up to its own end", () => {
    const idOf = (n: number) => String(n).repeat(40);
    const history = new History(A);
    for (let n = 1; n <= 9; n++) history.shift(idOf(n), 200 + n);
    expect(answerPsync({ replId: idOf(1), offset: 203 }, history, kept).type).toBe("partial");
    expect(answerPsync({ replId: idOf(1), offset: 204 }, history, kept).type).toBe("full");
    expect(answerPsync({ replId: A, offset: 200 }, history, kept).type).toBe("full");
  });
});
