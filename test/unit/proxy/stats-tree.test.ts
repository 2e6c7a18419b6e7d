import { expect, test } from "bun:test";
import { aggregateStats } from "../../../src/proxy/upstream/stats-tree.ts";

test("counters from several processes are summed, and the latest timestamp wins", () => {
  const first = { total: 2, pool: { client_eof: 1, one: { requests: 5, server_ejected_at: 70 } } };
  const second = {
    total: 3,
    pool: { client_eof: 0, one: { requests: 6, server_ejected_at: 40 }, two: { requests: 1 } },
  };
  expect(aggregateStats([first, second])).toEqual({
    total: 5,
    pool: { client_eof: 1, one: { requests: 11, server_ejected_at: 70 }, two: { requests: 1 } },
  });
});
