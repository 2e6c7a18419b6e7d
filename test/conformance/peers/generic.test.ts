// Compares the commands that work on keys of any type with Redis 8.8.
import { genericStep } from "../keyspace/generic.stream.ts";
import { conformance } from "../harness/conformance.ts";

conformance("keys of any type", genericStep, { peer: "redis" });
