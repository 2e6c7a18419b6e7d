// Runs programs for arm64 and for Windows in the tree of `provideEmulators`. Each command has its own namespaces: it
// sees only a loopback interface, and no process outlives it, not even wineserver.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { tempDir } from "../temp.ts";
import { provideEmulators, provideWindowsNode, runStep } from "./programs.ts";

const ENV = {
  PATH: "/usr/bin",
  HOME: "/mnt",
  LANG: "C.UTF-8",
  XDG_RUNTIME_DIR: "/run",
  QEMU_CPU: "cortex-a72", // the default CPU has pointer authentication, which is slow to emulate
  WINEDEBUG: "-all",
  WINEPATH: "Z:\\opt",
};

/**
 * Lets the kernel start qemu for every arm64 program, including child processes. Since Linux 6.7, a user namespace has
 * its own binfmt_misc, so the rule does not affect the machine.
 */
const WITH_QEMU = `mkdir /run/binfmt && mount -t binfmt_misc none /run/binfmt &&
  cat /usr/share/qemu/binfmt.d/qemu-aarch64.conf >/run/binfmt/register && exec "$@"`;

/** Under Wine, Node fails with EBADF if its output is a Unix pipe. wineserver saves the registry when it exits. */
const WITH_WINE = `wine "$@" >/mnt/wine.log 2>&1; code=$?
  wineserver -k; wineserver -w; cat /mnt/wine.log; exit $code`;

export class Sandbox {
  /** The working directory of the commands, as a path of this machine. */
  readonly project: string;
  readonly #enter: readonly string[];

  static async create(scope: Scope): Promise<Sandbox> {
    return new Sandbox(tempDir(scope), await provideEmulators(), await provideWindowsNode());
  }

  private constructor(home: string, emulators: string, windowsNode: string) {
    this.project = join(home, "project");
    mkdirSync(this.project);
    this.#enter = [
      ["bwrap", "--die-with-parent", "--unshare-user", "--unshare-pid", "--unshare-net", "--unshare-ipc"],
      ["--cap-add", "CAP_SYS_ADMIN", "--ro-bind", emulators, "/", "--ro-bind", windowsNode, "/opt"],
      ["--dev", "/dev", "--proc", "/proc", "--tmpfs", "/tmp", "--tmpfs", "/run"],
      ["--bind", home, "/mnt", "--chdir", "/mnt/project", "--clearenv"],
      Object.entries(ENV).flatMap(([name, value]) => ["--setenv", name, value]),
    ].flat();
  }

  /** Resolves to the output. `node` is Node for arm64. */
  onArm64(...command: string[]): Promise<string> {
    return runStep([...this.#enter, "sh", "-c", WITH_QEMU, "sh", ...command]);
  }

  /** Resolves to the output. `node` is Node for Windows. The first call creates Wine's drive C:. */
  onWindows(...command: string[]): Promise<string> {
    return runStep([...this.#enter, "sh", "-c", WITH_WINE, "sh", ...command]);
  }
}
