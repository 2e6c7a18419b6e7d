// Compares the hash commands with redis-server. hashes.stream.ts generates the requests.
import { conformance } from "../harness/conformance.ts";
import { hashStep } from "./hashes.stream.ts";

conformance("hashes", hashStep, { steps: 5000 });
