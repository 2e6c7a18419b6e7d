// Compares random commands of all data types with Redis 8.8, with and without reloads from the RDB file or
// the AOF.
import { conformance } from "../harness/conformance.ts";
import { peerFromAofStep, peerFromDumpStep, peerMixedStep } from "./mixed.stream.ts";

const modes = ["alone"] as const;

conformance("Redis 8 types", peerMixedStep, { peer: "redis", steps: 8000 });
conformance("Redis 8 types from RDB", peerFromDumpStep, { peer: "redis", modes });
conformance("Redis 8 types from AOF", peerFromAofStep, { peer: "redis", modes });
