// Compares slotmesh with redis-server on random sorted set commands. See sortedsets.stream.ts.
import { conformance, examples } from "../harness/conformance.ts";
import { sortedSetStep } from "./sortedsets.stream.ts";

conformance("sorted sets", sortedSetStep, { steps: 5000 });

examples(
  {
    "ZSCAN NOSCORES": [
      ["ZADD", "small", 1, "a", 2, "b"],
      ["ZADD", "large", 1, "x".repeat(65)],
      ...["small", "large", "missing"].flatMap((key) => [
        ["ZSCAN", key, 0, "NOSCORES"],
        ["ZSCAN", key, 0, "noscores", "MATCH", "a", "NOSCORES", "COUNT", 5],
        ["ZSCAN", key, 0, "MATCH", "NOSCORES"],
        ["ZSCAN", key, 0, "NOSCORES", "x"],
      ]),
    ],
  },
  "valkey",
);
