// Starts a user's command with this process's standard streams, where `spawn` alone falls short of a shell.
//
// Windows runs a batch file, such as npm.cmd, only through cmd.exe. cross-spawn finds the file and escapes the arguments.
//
// On Linux, no runtime reports a real-time signal: Node and Bun report exit code 0, and Deno throws. A worker thread
// therefore starts the command and blocks, so that the command stays a zombie until its status has been read from /proc.
// A shell as the parent would drop environment variables with unusual names, and hide the command's PID.
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { type ExitStatus, exitStatusOf, trySpawn } from "./children.ts";

type Spawner = (
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
) => { readonly pid: number | undefined; readonly exited: Promise<ExitStatus> };

/** Posts a message when it is ready, and then the exit status. See proc(5) for the fields of `stat`. */
const WORKER = `Promise.all(["worker_threads", "child_process", "fs"].map((name) => import("node:" + name))).then(
  ([{ parentPort }, { spawn }, { readFileSync }]) => {
    const post = (message) => parentPort.postMessage(message);
    const waitForSignal = (pid, parent) => {
      try {
        for (const cell = new Int32Array(new SharedArrayBuffer(4)); ; Atomics.wait(cell, 0, 0, 25)) {
          const stat = readFileSync("/proc/" + pid + "/stat", "latin1").split(") ").at(-1).split(" ");
          if (Number(stat[1]) !== parent) return 0; // /proc belongs to another PID namespace
          if (stat[0] === "Z") return stat[49] & 127;
        }
      } catch {} // the runtime reports the status
    };
    parentPort.on("message", ({ program, args, env, parent, pid }) => {
      const fail = (error) => post({ reason: error.message });
      let child;
      try {
        child = spawn(program, args, { stdio: "inherit", env }).on("error", fail);
        child.on("exit", (code, signal) => post(signal ? { signal } : { code }));
      } catch (error) {
        fail(error);
      }
      Atomics.store(pid, 0, child?.pid ?? -1);
      Atomics.notify(pid, 0);
      const signal = waitForSignal(pid[0], parent);
      if (signal) post({ code: 128 + signal });
    });
    // Deno throws "Invalid signal: 35" in place of the exit event. Without all permissions, it cannot read /proc either.
    globalThis.addEventListener?.("unhandledrejection", (event) => {
      event.preventDefault();
      const signal = Number(String(event.reason).split("Invalid signal: ")[1]);
      post(signal ? { code: 128 + signal } : { reason: String(event.reason) });
    });
    post("ready");
  })`;

const directSpawner =
  (spawn?: Parameters<typeof trySpawn>[3]): Spawner =>
  (program, args, env) => {
    const child = trySpawn(program, args, { stdio: "inherit", env }, spawn);
    return { pid: child instanceof Error ? undefined : child.pid, exited: exitStatusOf(child) };
  };

/** Resolves to a function that runs one command. The process must exit explicitly afterwards. */
export async function createSpawner(): Promise<Spawner> {
  if (process.platform === "win32") return directSpawner((await import("cross-spawn")).spawn);
  if (process.platform !== "linux") return directSpawner();
  try {
    const worker = new Worker(WORKER, { eval: true, env: {}, execArgv: [] }); // without the user's preloads
    await once(worker, "message");
    return (program, args, env) => {
      const exited = once(worker, "message").then(([status]) => status as ExitStatus);
      const pid = new Int32Array(new SharedArrayBuffer(4));
      worker.postMessage({ program, args, env, parent: process.pid, pid }, []);
      Atomics.wait(pid, 0, 0); // the handler of the next signal needs the PID
      return { pid: pid[0]! > 0 ? pid[0] : undefined, exited };
    };
  } catch {
    return directSpawner(); // a sandbox may forbid threads
  }
}
