// Stores a host's record in host.json.
import { type HostRecord, NEW_RECORD, type RecordStore } from "../../admin/host/host.ts";
import { absolute, exists, readText, replaceFile } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";

export class RecordFile implements RecordStore {
  current: HostRecord;
  readonly #path: string;

  /** Throws a StartError or a DiskError if the file is unreadable. */
  constructor(dir: string) {
    this.#path = absolute("host.json", dir);
    this.current = exists(this.#path) ? this.#read() : NEW_RECORD;
  }

  update(changes: Partial<HostRecord>): void {
    const next = { ...this.current, ...changes };
    replaceFile(this.#path, `${JSON.stringify(next, undefined, 2)}\n`);
    this.current = next;
  }

  #read(): HostRecord {
    const text = readText(this.#path);
    try {
      const record = JSON.parse(text) as HostRecord;
      if (typeof record.hasSeenCluster === "boolean" && Array.isArray(record.joinedIds)) return record;
    } catch {
      // Reported below.
    }
    throw new StartError(`${this.#path} is damaged: remove it, and the host joins again with its data`);
  }
}
