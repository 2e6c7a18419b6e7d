// Runs a user's command as if the shell had started it. The command stays in this process's group, so it keeps the
// terminal and job control, and a SIGKILL for the group reaches it.
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { type ExitStatus, exitStatusOf, sendSignal, trySpawn } from "./children.ts";
import { monotonicMs, pause } from "./clock.ts";
import { createSpawner } from "./command-spawner.ts";
import { isIgnored, printWarning, SAME_SIGNAL_MS } from "./process.ts";
import { randomFraction } from "./random.ts";
import { pollUntil } from "./time/polling.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;
type Signal = (typeof SIGNALS)[number];

/** The environment variable that identifies the command's descendants, even after their parents have exited. */
const MARKER = "SLOTMESH_RUN_ID";
/** The time that a supervisor may take to signal the processes of a tree one by one. */
const DELIVERY_MS = 50;
/** After a signal, descendants may outlive the command by this time. */
const GRACE_MS = 10_000;

const isWindows = process.platform === "win32";

/** Handles this process's termination signals from its construction on. */
export class ForegroundCommand {
  readonly #id = `${process.pid}-${randomFraction()}`;
  #pid: number | undefined;
  #lastSignal: { readonly name: Signal; readonly atMs: number } | undefined;
  #endProbe: (() => Promise<boolean>) | undefined;

  constructor() {
    for (const name of isWindows ? (["SIGINT"] as const) : SIGNALS)
      if (name !== "SIGHUP" || !isIgnored(name)) process.on(name, () => void this.#forward(name));
    if (!isWindows) process.on("SIGUSR2", () => sendSignal({ pid: this.#pid }, "SIGUSR2"));
  }

  /**
   * Runs the command, unless a signal has already arrived. After a signal, also waits for the command's descendants:
   * `npm run` and `sh -c` can exit while the application is still shutting down.
   */
  async run(
    [program = "", ...args]: readonly string[],
    variables: Readonly<Record<string, string>>,
  ): Promise<ExitStatus> {
    const spawn = await createSpawner();
    if (this.#lastSignal !== undefined) return { signal: this.#lastSignal.name };
    this.#endProbe = startSignalProbe();
    const env = { ...process.env, ...variables, [MARKER]: this.#id };
    const { pid, exited } = spawn(program, args, env);
    this.#pid = pid;
    const status = await exited;
    this.#pid = undefined; // the PID may be reused soon
    await pause(DELIVERY_MS); // the runtime may report the command's exit before the signal that caused it
    if (this.#lastSignal !== undefined) await this.#untilDescendantsExit();
    const endProbe = this.#endProbe;
    this.#endProbe = undefined;
    await endProbe();
    return status;
  }

  async #forward(name: Signal): Promise<void> {
    const last = this.#lastSignal;
    const isDuplicate = last?.name === name && monotonicMs() - last.atMs < SAME_SIGNAL_MS;
    if (!isDuplicate) this.#lastSignal = { name, atMs: monotonicMs() };
    const endProbe = this.#endProbe;
    if (endProbe === undefined || isWindows) return; // a Windows console sends Ctrl-C to the command too
    this.#endProbe = startSignalProbe();
    await pause(DELIVERY_MS);
    if ((await endProbe()) || isDuplicate) return;
    for (const pid of new Set([this.#pid, ...this.#descendants()])) sendSignal({ pid }, name);
  }

  async #untilDescendantsExit(): Promise<void> {
    const haveExited = (): boolean => this.#descendants().length === 0;
    if (await pollUntil(haveExited, { intervalMs: 50, timeoutMs: GRACE_MS })) return;
    printWarning(`the command has left processes running: ${this.#descendants().join(", ")}`);
  }

  /** Omits daemons and other processes that have left the process group, as Ctrl-C does. */
  #descendants(): number[] {
    return listOwnGroup()
      .filter(({ environment }) => environment.includes(`${MARKER}=${this.#id}`))
      .map(({ pid }) => pid);
  }
}

/**
 * Starts an idle process in this process's group. No runtime reports the target of a signal, but only a signal for
 * the whole group, such as Ctrl-C, also reaches the probe.
 * @returns a function that stops the probe, and resolves to true if the probe has received a signal
 */
function startSignalProbe(): () => Promise<boolean> {
  // The trap prevents a core dump. The environment omits the marker of an enclosing `slotmesh run`.
  const probe = trySpawn("/bin/sh", ["-c", "trap 'exit 1' QUIT; read -r line; exit 0"], {
    stdio: ["pipe", "ignore", "ignore"],
    env: {},
  });
  const exited = exitStatusOf(probe);
  return async () => {
    if (!(probe instanceof Error)) probe.stdin?.on("error", () => {}).end();
    const status = await exited;
    return "code" in status ? status.code !== 0 : "signal" in status;
  };
}

/** Lists the processes in this process's group. Returns none on systems other than Linux and macOS. */
function listOwnGroup(): { pid: number; environment: string }[] {
  if (process.platform === "darwin") {
    const { stdout } = spawnSync("ps", ["-AEww", "-o", "pid=,pgid=,command="], { maxBuffer: 2 ** 28 });
    const rows = [...String(stdout).matchAll(/^ *(\d+) +(\d+) .*/gm)];
    const all = rows.map(([environment, pid, group]) => ({ pid: Number(pid), group, environment }));
    const own = all.find(({ pid }) => pid === process.pid);
    return all.filter(({ group }) => group === own?.group);
  }
  const groupOf = (pid: string): string | undefined =>
    readProc(pid, "stat").split(") ").at(-1)!.split(" ")[2];
  const own = groupOf("self");
  return (own === undefined ? [] : readdirSync("/proc"))
    .filter((name) => /^\d+$/.test(name) && groupOf(name) === own)
    .map((pid) => ({ pid: Number(pid), environment: readProc(pid, "environ") }));
}

function readProc(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch {
    return ""; // the process has exited, or belongs to another user
  }
}
