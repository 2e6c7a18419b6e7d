// Creates temporary directories that are removed when their scope closes or the process exits.
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeDirectory } from "../../src/io/disk.ts";
import { atExit, type Scope } from "./cleanup.ts";

export function tempDir(scope: Scope): string {
  const path = mkdtempSync(join(tmpdir(), "slotmesh-test-"));
  const remove = (): void => removeDirectory(path);
  const forget = atExit(remove);
  scope.deferRemoval(() => {
    forget();
    remove();
    removeLockSockets();
  });
  return path;
}

/** A killed process of `openServer` leaves its sockets in /tmp until another process opens its directory. */
function removeLockSockets(): void {
  for (const name of existsSync("/proc/self") ? readdirSync("/tmp") : []) {
    const pid = /^slotmesh-(?:open|open\.member|server)-(\d+)-/.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) rmSync(`/tmp/${name}`, { force: true });
  }
}
