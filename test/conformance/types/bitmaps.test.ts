// Compares the bitmap commands with redis-server. bitmaps.stream.ts generates the requests.
import { conformance } from "../harness/conformance.ts";
import { bitmapStep } from "./bitmaps.stream.ts";

conformance("bitmaps", bitmapStep, { steps: 8000 });
