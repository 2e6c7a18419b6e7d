// A loop-mounted disk image that simulates a power failure: data that was written but not synced may be lost.
// Requires permission to mount.
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { afterReboot } from "./crashes.ts";
import { command, makeDisk, mountDisk } from "./disks.ts";
import { run } from "../process.ts";
import { tempDir } from "../temp.ts";

const MEGABYTES = 96;

export class PowerLossDisk {
  #image: string;
  /** The old image, which stays mounted between `losePower` and `restart`. */
  #mountedImage: string | undefined;
  #copies = 0;

  private constructor(
    /** The mount point. It is the same before and after a power failure. */
    readonly directory: string,
    private readonly images: string,
  ) {
    this.#image = join(images, "disk");
  }

  /** Creates and mounts a disk. */
  static async mount(scope: Scope): Promise<PowerLossDisk> {
    const disk = new PowerLossDisk(tempDir(scope), tempDir(scope));
    await makeDisk(disk.#image, MEGABYTES);
    await disk.#mount();
    scope.defer(async () => void (await run(["umount", "-l", disk.directory])));
    return disk;
  }

  /**
   * Copies the image in its current state, for `restart` to mount. No process may write to the disk during
   * this call.
   */
  async losePower(): Promise<void> {
    const left = join(this.images, `disk${++this.#copies}`);
    await command("cp", "--sparse=always", this.#image, left);
    this.#mountedImage = this.#image;
    this.#image = left;
  }

  /**
   * Simulates the reboot by mounting the copy that `losePower` made. Also changes the kernel boot ID in any
   * file that starts with that ID, so that slotmesh detects a reboot. No process may have a file on the disk
   * open.
   */
  async restart(): Promise<void> {
    await command("umount", this.directory);
    if (this.#mountedImage !== undefined) rmSync(this.#mountedImage);
    await this.#mount();
    for (const name of readdirSync(this.directory, { recursive: true, encoding: "utf8" })) {
      const path = join(this.directory, name);
      const bytes = statSync(path).isFile() ? readFileSync(path) : Buffer.alloc(0);
      const later = afterReboot(bytes);
      if (later !== bytes) writeFileSync(path, later);
    }
  }

  async #mount(): Promise<void> {
    await mountDisk(this.#image, this.directory);
  }
}
