// Compares the hash commands with redis-server.
import { conformance } from "../harness/conformance.ts";
import { fullHashStep } from "./field-expiry.stream.ts";

conformance("hashes", fullHashStep, { steps: 12_000 });
