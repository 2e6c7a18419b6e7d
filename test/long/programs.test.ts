// The long version of test/conformance/programs.test.ts, with 100 000 scripts.
import { conformance } from "../conformance/harness/conformance.ts";
import { programStep } from "../conformance/programs.stream.ts";

conformance("programs", programStep, { steps: 25_000 });
