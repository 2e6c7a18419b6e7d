// Takes backups in the test's process, and reads them.
import { backUp, type BackupReport } from "../../../src/copy/backup/backup.ts";
import type { KeySource } from "../../../src/copy/model.ts";
import { NO_VALUES } from "../../../src/copy/sinks.ts";
import { openStored } from "../../../src/copy/source/stored/open.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import { RecordingUi } from "./operator-ui.ts";

export const decoder = new ValueDecoder();

export const takeBackup = (entry: Target, directory: string, ui = new RecordingUi()): Promise<BackupReport> =>
  backUp({ entry, directory, decoder }, ui);

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/**
 * Returns the small strings of a source by key, and an empty text for every other value. Keys outside database 0
 * have a prefix such as `db1 `. Rejects if the source yields a key twice.
 */
export async function readStrings(source: KeySource | string): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  const nameOf = ({ database, key }: { database: number; key: Uint8Array }): string =>
    (database === 0 ? "" : `db${database} `) + textOf(key);
  await (typeof source === "string" ? openStored(source, decoder) : source).read({
    ...NO_VALUES,
    wants: (key) => {
      if (values.has(nameOf(key))) throw new Error(`the source yields ${nameOf(key)} twice`);
      values.set(nameOf(key), "");
      return true;
    },
    string: (key, value) => void values.set(nameOf(key), textOf(value)),
  });
  return values;
}

/** Returns the message with which `work` rejects. `expect().rejects` would stall each `setImmediate` for a while. */
export const failureOf = (work: Promise<unknown>): Promise<string> => work.then(() => "no failure", String);
