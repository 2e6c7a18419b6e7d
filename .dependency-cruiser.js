// The layers of the source tree. `bun run check` enforces them with dependency-cruiser. Type imports count.
import { Visitor } from "@swc/core/Visitor.js";

// swc parses `using`, but its visitor throws on that statement. An initializer can contain an import, so it is visited.
const { visitStatement } = Visitor.prototype;
Visitor.prototype.visitStatement = function (statement) {
  if (statement.type !== "UsingDeclaration") return visitStatement.call(this, statement);
  return { ...statement, decls: this.visitVariableDeclarators(statement.decls) };
};

/** The folders of each directory, lowest first. A folder may import only the folders listed before it. */
const LAYERS = {
  src: `base resp engine rdb log cluster replication migration acl scripting catalog search commands sentinel io config
    bucket client proxy server admin copy local-cluster http dashboard embed cli tooling`,
  "src/server": `base connections access writes pubsub execution persistence replication migration cluster peers
    search series settings sentinel introspection lifecycle`,
  "src/proxy": "routing config upstream connection sharded pinned inner",
  assembly: `base heap wire formats table tree quicklist streamstore kinds columns vector keyspace eviction prefetch
    pipeline keys hyperloglog string bitmap list hash set zset geo stream calls rdb modules search services debug lua`,
};

const forbid = (name, from, to) => ({ name, severity: "error", from, to });

function layerRules([root, list]) {
  const folders = list.split(/\s+/);
  const inside = (names) => `^${root}/(${names.join("|")})/`;
  const anyFolder = `^${root}/[^/]+/`;
  return [
    forbid("folder-not-in-layers", { path: anyFolder, pathNot: inside(folders) }, {}),
    ...folders.map((folder, i) =>
      forbid(
        "import-against-layers",
        { path: inside([folder]) },
        { path: anyFolder, pathNot: inside(folders.slice(0, i + 1)) },
      ),
    ),
  ];
}

export default {
  forbidden: [
    ...Object.entries(LAYERS).flatMap(layerRules),
    forbid("server-imports-node", { path: "^src/server/" }, { path: "^src/server/node\\.ts$" }),
    forbid(
      "migration-kinds-are-independent",
      { path: "^src/server/migration/(migrate|atomic)/" },
      { path: "^src/server/migration/(migrate|atomic)/", pathNot: "^src/server/migration/$1/" },
    ),
    forbid(
      "only-constants-from-assembly",
      { path: "^src/" },
      { path: "^assembly/", pathNot: "^assembly/(abi|status|rdb/format)\\.ts$" },
    ),
    forbid(
      "sample-kind-only-in-debug",
      { path: "^assembly/", pathNot: "^assembly/(debug|modules/sample)/" },
      { path: "^assembly/modules/sample/" },
    ),
    forbid("page-runs-in-browser", { pathNot: "^src/dashboard/page/" }, { path: "^src/dashboard/page/" }),
    forbid("import-cycle", {}, { circular: true }),
    forbid("unresolved-import", {}, { couldNotResolve: true, path: "^\\." }),
  ],
  options: { parser: "swc", doNotFollow: { path: "^(node_modules|build)/" }, skipAnalysisNotInRules: true },
};
