// Applies the changes of the source's function libraries to every master of the target.
//
// Each shard propagates its own copy of a FUNCTION command, and FLUSH or RESTORE would affect the target's other
// libraries. The replicator therefore reads the master's libraries instead of repeating the command.
import { bytesOf } from "../../../base/byte-text.ts";
import { librariesIn } from "../../../client/replies.ts";
import { Sequence } from "../../../io/clock.ts";
import type { SourceMaster } from "../../source/source-master.ts";
import { libraryNameIn } from "../../target/libraries.ts";
import type { TargetWriter } from "../../target/writer.ts";

export class LibraryReplicator {
  /** By the first slot of a shard: the names of the libraries that it had when it was last read. */
  readonly #byShard = new Map<number, ReadonlySet<string>>();
  /** The source's libraries that are on the target. */
  readonly #copied = new Set<string>();
  readonly #updates = new Sequence();

  constructor(private readonly writer: Pick<TargetWriter, "sendToAll">) {}

  /** Records a library of the master's snapshot. */
  add(master: SourceMaster, code: Uint8Array): void {
    const name = libraryNameIn(code);
    if (name === undefined) return;
    this.#byShard.set(idOf(master), new Set(this.#byShard.get(idOf(master))).add(name));
    this.#copied.add(name);
  }

  update(master: SourceMaster): Promise<void> {
    return this.#updates.run(async () => {
      const libraries = librariesIn(await master.askIn(0, "FUNCTION", "LIST", "WITHCODE"));
      // Delete first, because a function may have moved to another library.
      for (const name of this.#byShard.get(idOf(master)) ?? [])
        if (!libraries.has(name) && this.#copied.delete(name))
          await this.writer.sendToAll(0, ["FUNCTION", "DELETE", name]);
      for (const [name, code] of libraries) {
        await this.writer.sendToAll(0, ["FUNCTION", "LOAD", "REPLACE", bytesOf(code)]);
        this.#copied.add(name);
      }
      this.#byShard.set(idOf(master), new Set(libraries.keys()));
    });
  }
}

/** Unlike the address, the first slot survives a failover. */
const idOf = ({ shard }: SourceMaster): number => shard.slots[0]!.start;
