// Compares slotmesh with redis-server on random geospatial commands. See geo.stream.ts. The final keyspaces
// are not compared, because stored distances can differ in the last digit.
import { conformance } from "../harness/conformance.ts";
import { geoStep } from "./geo.stream.ts";
import { polygonStep } from "./polygons.stream.ts";

conformance("places", geoStep, { steps: 6000, state: false });
conformance("Valkey polygons", polygonStep, { judge: "valkey", modes: ["alone"] });
