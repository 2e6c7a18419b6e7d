// Loads the library for `slotmesh/intercept`. src/tooling/entries.ts replaces this file in the package.
import type * as Library from "../index.ts";

export const loadLibrary = (): Promise<typeof Library> => import("../index.ts");
