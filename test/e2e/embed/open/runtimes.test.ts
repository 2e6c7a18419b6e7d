// Tests openServer where the runtime restricts the process, or discards the program and keeps the process.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { writeFiles } from "../../../support/install/linked-project.ts";
import { freePort } from "../../../support/ports.ts";
import { run } from "../../../support/process.ts";
import { ROOT } from "../../../support/servers.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newOptions = async () => ({ dir: tempDir(scope), port: await freePort() });
const LIBRARY = `require("${ROOT}dist/index.cjs")`;

test("under Bun, isolated test files open the directory that the previous file has left open", async () => {
  const cwd = tempDir(scope);
  const file = `import { test } from "bun:test";
      import { openServer } from "${ROOT}dist/index.js";
      const server = await openServer(${JSON.stringify(await newOptions())});
      test("counts", async () => console.log("count", await server.command("INCR", "n")));`;
  writeFiles(cwd, { "a.test.js": file, "b.test.js": file });
  const { code, output } = await run([process.execPath, "test", "--isolate"], { cwd });
  expect([code, output.match(/^count \d/gm)]).toEqual([0, ["count 1", "count 2"]]);
});

/** Runs openServer under Node with a worker thread that first runs `code`. */
async function openWithWorker(code: string) {
  const program = `const threads = require("node:worker_threads");
    threads.Worker = class extends threads.Worker {
      constructor(source, options) { super(${JSON.stringify(code)} + source, options); }
    };
    ${LIBRARY}.openServer({ ...${JSON.stringify(await newOptions())}, timeoutMs: 1 })
      .then((server) => server.command("PING"), String).then(console.log);`;
  return (await run(["node", "-e", program])).output;
}

test("a message of the runtime from the worker thread is ignored", async () => {
  const code = 'require("node:worker_threads").parentPort.postMessage({ "watch:import": [] });';
  expect(await openWithWorker(code)).toBe("PONG\n");
});

test("a worker thread that never starts the server is reported", async () => {
  const code = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);";
  expect(await openWithWorker(code)).toMatch(/^StartError: .* has made no progress for 10 s/);
});

test("under 'ulimit -v', each kind of start names the remedy, and the remedy works", async () => {
  // Below 16 GB, Node applies the remedy by itself. Above that, two other memories leave no room for a node.
  const others = "globalThis.others = [1, 2].map(() => new WebAssembly.Memory({ initial: 1 }))";
  const node = [
    "sh",
    "-c",
    'ulimit -v 20000000 && exec node "$@"',
    "sh",
    `--import=data:text/javascript,${others}`,
  ];
  const limited = async (...args: string[]) =>
    (await run([...node, ...args], { cwd: tempDir(scope) })).output;
  const open = `${LIBRARY}.openServer(${JSON.stringify(await newOptions())})`;
  for (const call of [open, `${LIBRARY}.startServer()`, `${LIBRARY}.startCluster()`])
    expect(await limited("-p", `void ${call}.catch((error) => console.log(String(error)))`)).toMatch(
      /^StartError: .*'ulimit -v' .* --disable-wasm-trap-handler$/m,
    );
  const output = await limited(`${ROOT}dist/main.js`, "server", "--port", `${await freePort()}`);
  expect(output).toContain("--disable-wasm-trap-handler");
  expect(output).not.toContain("    at ");
  const ping = `${open}.then((server) => server.command("PING")).then(console.log)`;
  expect(await limited("--disable-wasm-trap-handler", "-e", ping)).toBe("PONG\n");
});
