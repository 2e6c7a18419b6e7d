// Compares the commands that work on keys of any type with redis-server. generic.stream.ts generates the
// requests.
import { conformance } from "../harness/conformance.ts";
import { genericStep } from "./generic.stream.ts";

conformance("keys of any type", genericStep, { steps: 4000 });
