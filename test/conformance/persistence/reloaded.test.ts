// Compares slotmesh with redis-server on random commands interrupted by RDB or AOF reloads. See
// reloaded.stream.ts.
import { repetitions } from "../../support/repetitions.ts";
import { conformance } from "../harness/conformance.ts";
import { fromAofStep, fromDumpStep } from "./reloaded.stream.ts";

const steps = repetitions(4000, 40_000);

conformance("reloaded", fromDumpStep, { steps });
conformance("logged and reloaded", fromAofStep, { steps });
