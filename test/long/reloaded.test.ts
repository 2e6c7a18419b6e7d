// The long version of test/conformance/reloaded.test.ts, with enough steps to hit rare cases.
import { conformance } from "../conformance/harness/conformance.ts";
import { fromAofStep, fromDumpStep } from "../conformance/reloaded.stream.ts";

conformance("reloaded for long", fromDumpStep, { steps: 200_000 });
conformance("logged and reloaded for long", fromAofStep, { steps: 200_000 });
