// Preloaded by bunfig.toml. Gives fast-check the seed of the other random tests, so SLOTMESH_SEED repeats a failure.
import * as fc from "fast-check";
import { pickSeed } from "./random.ts";

fc.configureGlobal({ seed: pickSeed() });
