// Compares strings, bitmaps, HyperLogLogs and geospatial indexes with Redis 8.8 and Valkey 9.1.
import { geoStep } from "../types/geo.stream.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { hyperLogLogStep } from "../types/hyperloglogs.stream.ts";
import { redisBitmapStep } from "./bitmaps.stream.ts";
import { polygonStep } from "./geo.stream.ts";
import { redisStringStep, valkeyStringStep } from "./strings.stream.ts";

const modes = ["alone"] as const;

conformance("Redis 8 strings", redisStringStep, { peer: "redis", steps: 12_000 });
conformance("Redis 8 bitmaps", redisBitmapStep, { peer: "redis", modes });
conformance("Redis 8 HyperLogLogs", hyperLogLogStep, { peer: "redis", modes });
// Stored distances may differ in their last digit.
conformance("Redis 8 geospatial indexes", geoStep, { peer: "redis", modes, state: false });
conformance("Valkey strings", valkeyStringStep, { peer: "valkey", modes });
conformance("Valkey polygons", polygonStep, { peer: "valkey", modes });

const LONG_KEY = "k".repeat(40);
const EXTREMES = [-(2n ** 63n), 1n - 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n].map(String);

examples(
  {
    "the embstr limit includes the key, and a shorter key does not embed a string again": ["v", "vv"].flatMap(
      (value) => [
        ["SET", LONG_KEY, value],
        ["OBJECT", "ENCODING", LONG_KEY],
        ["COPY", LONG_KEY, `copied:${value}`],
        ["RENAME", LONG_KEY, `renamed:${value}`],
      ],
    ),
    "INCREX at the limits of doubles and 64-bit integers": EXTREMES.flatMap((value) =>
      EXTREMES.flatMap((increment) => [
        ["SET", "k", value],
        ["INCREX", "k", "BYINT", increment, "SATURATE"],
      ]),
    ),
  },
  "redis",
);
