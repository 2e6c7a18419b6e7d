// Copies the `entries-read` counters of consumer groups, from which a server computes a group's lag.
//
// Redis 7.0 and slotmesh at protocol level 1 propagate XREADGROUP as XCLAIM, which leaves the counter unchanged. The copied counter may be
// ahead of the stream. That is harmless, because the later XCLAIM commands cause another copy.
import { PREVIOUS_LEVEL } from "../../../base/protocol-level.ts";
import { NodeReplyError } from "../../../client/errors.ts";
import { bulkOf, fieldOf, itemsOf } from "../../../client/replies.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import type { CopiedShard } from "../../deployment.ts";
import type { SourceMaster } from "../../source/source-master.ts";
import type { TargetWriter } from "../../target/writer.ts";
import type { KeyName } from "./changes.ts";
import type { Databases } from "../databases.ts";
import { idOf } from "./diverged-keys.ts";

export const omitsGroupCounters = ({ protocolLevel, version = "" }: CopiedShard): boolean =>
  protocolLevel === PREVIOUS_LEVEL || /^7\.[0-2]\./.test(version);

export class GroupCounters {
  readonly #staleStreams = new Map<string, KeyName>();

  constructor(
    private readonly writer: Pick<TargetWriter, "send" | "slotOf" | "flushed">,
    private readonly databases: Databases,
  ) {}

  markStale(stream: KeyName): void {
    this.#staleStreams.set(idOf(stream.database, stream.key), stream);
  }

  async update(master: SourceMaster): Promise<void> {
    if (this.#staleStreams.size === 0) return;
    await Promise.all(Array.from(this.#staleStreams.values(), (stream) => this.#copy(master, stream)));
    await this.writer.flushed();
    this.#staleStreams.clear();
  }

  async #copy(master: SourceMaster, { database, key }: KeyName): Promise<void> {
    const groups = await master.askIn(database, "XINFO", "GROUPS", key).catch((error: unknown) => {
      if (error instanceof NodeReplyError && /^(ERR no such key|WRONGTYPE)/.test(error.reply)) return [];
      throw error;
    });
    for (const group of itemsOf(groups)) {
      const [name, lastId] = [bulkOf(fieldOf(group, "name")), bulkOf(fieldOf(group, "last-delivered-id"))];
      const entriesRead = String(fieldOf(group, "entries-read") ?? -1);
      const request = encodeRequest(["XGROUP", "SETID", key, name, lastId, "ENTRIESREAD", entriesRead]);
      const target = this.databases.targetOf(database);
      // The command fails for a group that the stream has yet to create.
      this.writer.send(target, this.writer.slotOf(target, key), request, 1, () => {});
    }
  }
}
