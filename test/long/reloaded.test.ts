// The long version of test/conformance/persistence/reloaded.test.ts: compares slotmesh with redis-server while the data
// is reloaded from an RDB file or from the AOF. It runs enough random commands to hit rare cases.
import { conformance } from "../conformance/harness/conformance.ts";
import { fromAofStep, fromDumpStep } from "../conformance/persistence/reloaded.stream.ts";

conformance("reloaded for long", fromDumpStep, { steps: 200_000 });
conformance("logged and reloaded for long", fromAofStep, { steps: 200_000 });
