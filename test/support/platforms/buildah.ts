// Builds and runs the Dockerfile with buildah, which needs no container engine. It contacts no image registry: a
// minimal Debian stands in for the base images.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { ROOT } from "../servers.ts";
import { tempDir } from "../temp.ts";
import { CONTAINED, provideDebian, provideProgram, runStep } from "./programs.ts";

const CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt";

export class Buildah {
  readonly #command: readonly string[];

  /** Creates an image store that has the stand-ins. */
  static async create(scope: Scope): Promise<Buildah> {
    await provideProgram("buildah");
    const buildah = new Buildah(tempDir(scope));
    await buildah.#addStandIns(await provideDebian());
    return buildah;
  }

  private constructor(store: string) {
    const storage = ["--root", join(store, "images"), "--runroot", join(store, "state")];
    this.#command = [
      ...CONTAINED,
      "env",
      `TMPDIR=${store}`,
      "BUILDAH_ISOLATION=chroot",
      "buildah",
      ...storage,
    ];
  }

  /** Resolves to the output of a buildah command, without the final line break. */
  async output(...args: string[]): Promise<string> {
    return (await runStep([...this.#command, ...args])).trim();
  }

  /** Builds the Dockerfile, and resolves to the name of a new container of the image. */
  async build(tag: string): Promise<string> {
    await this.output("bud", "--pull-never", "--format", "docker", "--tag", tag, ROOT);
    return await this.output("from", "--pull-never", tag);
  }

  /** Returns the command line that runs the image's entry point, as `docker run` does. */
  async entryPoint(container: string, ...args: string[]): Promise<string[]> {
    const { Docker } = JSON.parse(await this.output("inspect", container)) as {
      Docker: { config: Record<"Entrypoint" | "Cmd", string[]> };
    };
    const { Entrypoint, Cmd } = Docker.config;
    return [...this.#command, "run", container, "--", ...Entrypoint, ...(args.length > 0 ? args : Cmd)];
  }

  async #addStandIns(debian: string): Promise<void> {
    const dockerfile = readFileSync(`${ROOT}Dockerfile`, "utf8");
    const [bunImage, debianImage] = Array.from(dockerfile.matchAll(/^FROM (\S+)/gm), ([, name]) => name!);
    const base = await this.output("from", "scratch");
    await this.output("copy", base, debian, "/");
    await this.output("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", base);
    await this.output("commit", "--rm", base, `docker.io/library/${debianImage}`);

    const withBun = await this.output("from", "--pull-never", debianImage!);
    await this.output("copy", withBun, process.execPath, "/usr/local/bin/bun");
    // The npm registry may be a mirror with a CA that only this machine trusts.
    await this.output("copy", withBun, CERTIFICATES, CERTIFICATES);
    await this.output("config", "--env", `NODE_EXTRA_CA_CERTS=${CERTIFICATES}`, withBun);
    await this.output("commit", "--rm", withBun, `docker.io/${bunImage}`);
  }
}
