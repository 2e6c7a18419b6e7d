// Compares slotmesh with redis-server on random commands interrupted by RDB or AOF reloads. See
// reloaded.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { fromAofStep, fromDumpStep } from "./reloaded.stream.ts";

conformance("reloaded", fromDumpStep, { steps: 4000 });
conformance("logged and reloaded", fromAofStep, { steps: 4000 });
