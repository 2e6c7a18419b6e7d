// Compares strings, bitmaps, HyperLogLogs and geospatial indexes with Redis 8.8 and Valkey 9.1.
import { geoStep } from "../geo.stream.ts";
import { conformance } from "../harness/conformance.ts";
import { hyperLogLogStep } from "../hyperloglogs.stream.ts";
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
