// Makes the library load some modules at the first use of an export, like the `import defer` proposal. Their
// importers are synchronous, so they cannot use a dynamic import. The sources and the CLI are not affected.
import { readFileSync } from "node:fs";
import { relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { ACCESSOR_PREFIX, SYNCHRONOUS } from "./chunks.ts";

const SOURCES = fileURLToPath(new URL("..", import.meta.url));

/**
 * Modules that a single server does not use when it starts or runs data commands. Other code must not depend on
 * their side effects, or use them at the top level of a module. Imports among these modules stay static.
 */
const DEFERRED = [
  "embed/{start,open/call}", // a process that only waits for the server of `openServer` needs no node
  "scripting/{runtime,sandbox/sandbox,functions/registration}",
  "scripting/{redis-api,libraries/**/*,sandbox/*,values/{results,reply-values,call-arguments}}",
  "search/{analysis/*,documents/*,query/**/*,definition/{parse,info,schema}}",
  "engine/{search/*,regex/*}",
  "server/search/{live-index,query,cluster/gathering}",
  "io/tls/{context,handshake,pem-files,chain,common-name,der,extensions,name-constraints,suitability}",
  "cluster/{packets,requests/handlers,bus/{codec,frames,compact/{reader,writer}}}",
  "migration/slot-{export,import}",
  "server/migration/{atomic/slot-{source,target},migrate/transfer}",
  "server/replication/{replica-loader,replica-link,full-sync}",
  "server/persistence/{aof/aof-loader,snapshot-file}",
  "rdb/{reader,hash-templates,listpack,snapshot,as-requests,indexes/redisearch}",
  "io/append-file/{append-file,sync-journal}",
  "server/{execution/hot-keys/recorder,introspection/metrics/metric-samples}",
  "commands/{command/docs,server/{memory,latency,lolwut}}",
  "sentinel/{phase,commands/fields}",
  "config/{descriptions,nearest}",
].map((pattern) => new Bun.Glob(`${pattern}.ts`));

const nameOf = (file: string): string => relative(SOURCES, file).replaceAll(sep, "/");
const isDeferred = (file: string): boolean => DEFERRED.some((glob) => glob.match(nameOf(file)));

/** Returns a module with the same exports. A function loads the module only when called, so a table can name it. */
function stubOf(file: string): string {
  const source = readFileSync(file, "utf8");
  const module = `${SYNCHRONOUS}(import(${JSON.stringify(file)}))`;
  const stubs = new Bun.Transpiler({ loader: "ts" }).scan(source).exports.map((name) =>
    source.includes(`\nexport function ${name}(`)
      ? `export function ${name}(...args) { return ${module}.${name}(...args); }`
      : `function ${ACCESSOR_PREFIX}${name}() { return ${module}.${name}; }
         export { ${ACCESSOR_PREFIX}${name} as ${name} };`,
  );
  return stubs.join("\n");
}

export const withDeferredModules: Bun.BunPlugin = {
  name: "deferred-modules",
  setup(build) {
    build.onResolve({ filter: /^\..*\.ts$/ }, ({ importer, kind, path }) => {
      const file = resolve(importer, "..", path);
      const needsStub = kind === "import-statement" && isDeferred(file) && !isDeferred(importer);
      return needsStub ? { path: nameOf(file), namespace: "deferred" } : undefined;
    });
    build.onLoad({ filter: /./, namespace: "deferred" }, ({ path }) => ({
      loader: "js",
      contents: stubOf(SOURCES + path),
    }));
  },
};
