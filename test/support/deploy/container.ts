// Runs the standalone executable as a container engine would run the image, with bubblewrap: as process 1 and as
// the image's user, without capabilities, on a read-only root, and with only the declared environment and mounts.
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Scope } from "../cleanup.ts";
import type { Machine } from "../machines/machine.ts";
import { mustRun } from "../machines/shell.ts";
import type { Child, ExitResult } from "../process.ts";
import { ROOT } from "../servers.ts";
import { tempDir } from "../temp.ts";
import { type ContainerSpec, dockerInstruction } from "./files.ts";

/** The programs that a test with containers needs. */
export const CONTAINER_PROGRAMS = ["bwrap", "curl"];

const ENTRY_POINT = JSON.parse(dockerInstruction("ENTRYPOINT")) as string[];
const [USER_ID, GROUP_ID] = dockerInstruction("USER").split(":") as [string, string];
/** These paths of the machine stand in for the base image. */
const BASE_PATHS = ["/usr", "/bin", "/lib", "/lib64", "/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf"];

/** Builds the executable as the Dockerfile does, and returns its directory. */
export async function buildImage(scope: Scope): Promise<string> {
  const directory = tempDir(scope);
  await mustRun([process.execPath, `${ROOT}src/tooling/executable.ts`, join(directory, "slotmesh")]);
  return directory;
}

export class Container {
  readonly child: Child;
  readonly #sandbox: readonly string[];

  /**
   * @param image the result of `buildImage`
   * @param volume the directory that outlives the container
   */
  constructor(
    scope: Scope,
    readonly machine: Machine,
    image: string,
    readonly spec: ContainerSpec,
    volume: string,
  ) {
    const directory = tempDir(scope);
    // The limit is visible as under cgroup v2, but it is not enforced.
    const files = { ...spec.files, "/sys/fs/cgroup/memory.max": `${spec.memoryLimitBytes}\n` };
    const mounts = Object.entries(files).flatMap(([path, text]) => {
      const file = join(directory, basename(path));
      writeFileSync(file, text);
      return ["--ro-bind", file, path];
    });
    const env = { PATH: "/usr/local/bin:/usr/bin:/bin", HOSTNAME: machine.name, ...spec.env };
    this.#sandbox = [
      ["bwrap", "--die-with-parent", "--unshare-pid", "--as-pid-1", "--unshare-cgroup", "--cap-drop", "ALL"],
      ["--unshare-user", "--uid", USER_ID, "--gid", GROUP_ID, "--proc", "/proc", "--dev", "/dev"],
      BASE_PATHS.flatMap((path) => ["--ro-bind-try", path, path]),
      ["--ro-bind", image, "/usr/local/bin", "--bind", volume, spec.volumePath, ...mounts],
      ["--remount-ro", "/", "--chdir", dockerInstruction("WORKDIR"), "--clearenv"],
      Object.entries(env).flatMap(([name, value]) => ["--setenv", name, value]),
    ].flat();
    this.child = machine.spawn([...this.#sandbox, ...ENTRY_POINT, ...spec.args]);
  }

  /** Runs a command with the container's files, environment and network. */
  exec(command: readonly string[]): Promise<ExitResult> {
    return this.machine.run([...this.#sandbox, ...command]);
  }

  /** Sends SIGTERM to process 1, and kills the container at the end of the grace period. */
  async stop(): Promise<ExitResult> {
    const { pid } = this.child;
    const [first = ""] = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ");
    if (first === "") throw new Error(`the container on ${this.machine.name} is not running`);
    process.kill(Number(first), "SIGTERM");
    const timer = setTimeout(() => this.child.kill("SIGKILL"), this.spec.gracePeriodMs);
    return this.child.exited.finally(() => clearTimeout(timer));
  }
}
