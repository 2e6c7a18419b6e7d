// Creates temporary directories that are removed when their scope closes or the process exits.
import { mkdtempSync } from "node:fs";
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
  });
  return path;
}
