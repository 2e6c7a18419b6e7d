// Tests the readers of replies that several tools request.
import { expect, test } from "bun:test";
import { timeMsIn } from "../../../src/client/replies.ts";
import { ReplyError } from "../../../src/resp/errors.ts";

test("a reply to TIME may contain bulk strings, decoded strings or integers", () => {
  for (const convert of [(n: number) => Buffer.from(`${n}`), String, Number])
    expect(timeMsIn([convert(1_700_000_000), convert(250_000)])).toBe(1_700_000_000_250);
});

test("any other reply to TIME gives no time", () => {
  for (const reply of [undefined, "OK", [], new ReplyError("NOPERM denied")])
    expect(timeMsIn(reply)).toBeNaN();
});
