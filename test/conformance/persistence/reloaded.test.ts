// Compares slotmesh with redis-server on random commands interrupted by RDB or AOF reloads. See
// reloaded.stream.ts.
import { repetitions } from "../../support/repetitions.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { fromAofStep, fromDumpStep } from "./reloaded.stream.ts";

const steps = repetitions(4000, 40_000);
const modes = ["alone"] as const;

conformance("reloaded", fromDumpStep, { steps, modes });
conformance("logged and reloaded", fromAofStep, { steps, modes });

examples({
  "a limit on elements ignores the size of a loaded list": [
    ["CONFIG", "SET", "list-max-listpack-size", 3],
    ["RPUSH", "l", "x".repeat(8180)],
    ["DEBUG", "RELOAD"],
    ["OBJECT", "ENCODING", "l"],
    ["RPUSH", "l", "y"],
  ],
});
