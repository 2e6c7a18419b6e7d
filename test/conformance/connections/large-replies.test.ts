// GET sends a large value straight from the engine's memory, unless its reply is part of another reply.
import { examples } from "../harness/conformance.ts";

const READS = [
  ["GET", "a"],
  ["GET", "b"],
  ["MGET", "a", "b"],
  ["MULTI"],
  ["GET", "a"],
  ["APPEND", "a", "!"],
  ["GET", "a"],
  ["EXEC"],
  ["EVAL", "return {redis.call('GET', KEYS[1])}", 1, "b"],
  ["GET", "a"],
  ["DEL", "a", "b"],
];

examples(
  Object.fromEntries(
    [32_767, 32_768, 65_536, 100_000].map((length) => [
      `GET of ${length} bytes`,
      [["MSET", "a", Buffer.alloc(length, "abc"), "b", Buffer.alloc(length, "12345")], ...READS],
    ]),
  ),
);
