// Reaches the master that creates the search indexes of a database. A pinned database can move during a copy.
import { printableLine } from "../../base/printable.ts";
import type { Request } from "../../client/command-link.ts";
import { isError } from "../../client/replies.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { withoutArguments } from "../../resp/errors.ts";
import type { RawReply } from "../../resp/reply-reader.ts";
import { type ConnectedMaster, withMasters } from "../connected-masters.ts";
import { type CopiedShard, type Deployment, surveyDeployment } from "../deployment.ts";
import { ownsDatabase } from "../key-slots.ts";

const TRANSIENT_ERROR = /^(MOVED|TRYAGAIN|CLUSTERDOWN) /;
const RETRY_MS = 100;
/** Transient errors that last for longer than this count as refusals. */
const RETRY_LIMIT_MS = 10_000;

export class IndexOwner {
  #failingSinceMs: number | undefined;

  constructor(
    private target: Deployment,
    readonly database: number,
  ) {}

  get shard(): CopiedShard {
    const { shards } = this.target;
    return shards.find((shard) => ownsDatabase(shard, this.database) ?? shard.slots.length > 0) ?? shards[0]!;
  }

  /** Calls `use` with a new connection to the owner, and closes it afterwards. */
  connect<T>(use: (master: ConnectedMaster) => Promise<T>): Promise<T> {
    return withMasters({ ...this.target, shards: [this.shard] }, ([master]) => use(master!));
  }

  /** Like `connect`, but repeats `send` after a transient error reply. */
  async request(send: (master: ConnectedMaster) => Promise<RawReply>): Promise<RawReply> {
    for (;;) {
      const reply = await this.connect(send);
      const isTransient = isError(reply) && TRANSIENT_ERROR.test(reply.message);
      this.#failingSinceMs = isTransient ? (this.#failingSinceMs ?? monotonicMs()) : undefined;
      if (this.#failingSinceMs === undefined || monotonicMs() - this.#failingSinceMs > RETRY_LIMIT_MS)
        return reply;
      await pause(RETRY_MS);
      await this.locate();
    }
  }

  /** Sends a command in the database. Resolves to the text of an error reply, or else to undefined. */
  async refusalOf(...words: Request): Promise<string | undefined> {
    const reply = await this.request(async (master) => {
      if (this.database > 0) await master.ask("SELECT", this.database);
      return await master.askRaw(...words);
    });
    return isError(reply) ? printableLine(withoutArguments(reply.message)) : undefined;
  }

  /** Finds the current owner of a pinned database. */
  async locate(): Promise<void> {
    if (this.database > 0 && this.target.isCluster) this.target = await surveyDeployment(this.target.entry);
  }
}
