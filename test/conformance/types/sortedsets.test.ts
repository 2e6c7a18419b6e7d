// Compares slotmesh with redis-server on random sorted set commands. See sortedsets.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { sortedSetStep } from "./sortedsets.stream.ts";

conformance("sorted sets", sortedSetStep, { steps: 5000 });
