// Tests how a server's reply to a probe shows whether it has a module type.
import { expect, test } from "bun:test";
import { missingTypes } from "../../../src/admin/type-support.ts";
import { NodeReplyError } from "../../../src/client/errors.ts";
import { SUGGESTIONS_TYPE } from "../../../src/rdb/module-types.ts";

test.each([
  ["ERR wrong number of arguments for 'ft.suglen' command", 0],
  ["ERR unknown command 'FT.SUGLEN'", 1],
])("after %j, %d types are missing", async (reply, count) => {
  const server = { ask: (): Promise<never> => Promise.reject(new NodeReplyError("a:1", "FT.SUGLEN", reply)) };
  expect(await missingTypes(server, [SUGGESTIONS_TYPE])).toHaveLength(count);
});
