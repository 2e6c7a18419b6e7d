// The public API of the slotmesh library. src/tooling/declarations.ts joins these files into the package's type
// declarations, so they contain only documented declarations, and import only each other.
// test/unit/embed/api.test.ts checks that index.ts matches them.
export type * from "./api/common.ts";
export type * from "./api/node.ts";
export type * from "./api/clock.ts";
export type * from "./api/deployment.ts";
export type * from "./api/server.ts";
export type * from "./api/open-server.ts";
export type * from "./api/cluster.ts";
export type * from "./api/sentinels.ts";
