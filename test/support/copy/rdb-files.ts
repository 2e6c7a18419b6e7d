// Saves the data of a server as an RDB file, and restores such a file in the test's process.
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import type { CompletenessOptions } from "../../../src/copy/completeness.ts";
import { restore, type RestoreOptions, type RestoreReport } from "../../../src/copy/restore/restore.ts";
import { Selection, type SelectionOptions } from "../../../src/copy/selection.ts";
import type { Scope } from "../cleanup.ts";
import { tempDir } from "../temp.ts";
import type { TestDeployment } from "./deployments.ts";
import { RecordingUi } from "./operator-ui.ts";

/** Returns the path of a new file. */
export async function saveRdb(scope: Scope, server: TestDeployment): Promise<string> {
  await server.onMasters("SAVE");
  const path = join(tempDir(scope), "saved.rdb");
  copyFileSync(join(server.masters[0]!.dir, "dump.rdb"), path);
  return path;
}

export function restoreFile(
  path: string,
  { target: entry }: TestDeployment,
  {
    replaces = false,
    largeStreamBytes,
    keepsExisting,
    conflictPrefix,
    allowsPartial,
    allowsLiveSource,
    ...options
  }: SelectionOptions &
    CompletenessOptions &
    Partial<Pick<RestoreOptions, "replaces" | "keepsExisting" | "conflictPrefix" | "largeStreamBytes">> = {},
  ui = new RecordingUi(),
): Promise<RestoreReport> {
  return restore(
    {
      path,
      entry,
      selection: new Selection(options),
      replaces,
      keepsExisting,
      conflictPrefix,
      largeStreamBytes,
      allowsPartial,
      allowsLiveSource,
    },
    ui,
  );
}
