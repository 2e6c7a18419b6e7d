import { expect, test } from "bun:test";
import { commandTable } from "../../../../src/commands/families.ts";
import { expiriesOf } from "../../../../src/copy/follow/psync/expiry-times.ts";
import { decodeRequest } from "../../../../src/proxy/routing/request-table.ts";
import { encodeRequest } from "../../../../src/resp/encode.ts";

test("the expiry time is found in every command that has the option PXAT", () => {
  const rows = commandTable.rows.filter(({ command }) => command.syntax?.includes("PXAT"));
  expect(rows.length).toBeGreaterThan(0);
  for (const row of rows) {
    const args = decodeRequest(encodeRequest([row.fullName, "key", "value", "PXAT", 1234]));
    expect(expiriesOf(row, args), row.fullName).toEqual([1234]);
  }
});
