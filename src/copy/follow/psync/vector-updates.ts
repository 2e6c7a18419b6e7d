// Redis does not replicate a VADD of an existing element, and no check of counts can notice the missing update.
import { RDB_TYPE_MODULE } from "../../../../assembly/rdb/format.ts";
import { VECTOR_SET_TYPE } from "../../../rdb/module-types.ts";
import { moduleTypeName } from "../../../rdb/unsupported.ts";
import type { CopiedShard } from "../../deployment.ts";
import type { KeySink } from "../../model.ts";
import { overrideSink } from "../../sinks.ts";
import type { StreamCommand } from "./stream-parser.ts";

const UPDATES_LOST =
  "Redis does not replicate a VADD of an existing element, so --follow misses such updates of vector sets. " +
  "Import with --method scan, which copies them.";

/** The type byte, the marker of a 64-bit length, and the ID. */
const MODULE_HEAD_BYTES = 10;

/** Reports a gap if a source that may be Redis has a vector set, in its snapshot or in its stream. */
export class VectorUpdateCheck {
  constructor(
    private readonly shard: Pick<CopiedShard, "product">,
    private readonly sink: KeySink,
  ) {}

  /** Returns a sink that checks the values of the snapshot. */
  checking(sink: KeySink): KeySink {
    return overrideSink(sink, {
      payload: (key, blocks) => {
        if (blocks[0]?.[0] === RDB_TYPE_MODULE) {
          const head = Buffer.concat(blocks, MODULE_HEAD_BYTES);
          if (moduleTypeName(head.subarray(1)) === VECTOR_SET_TYPE.name) this.#report();
        }
        sink.payload(key, blocks);
      },
    });
  }

  checkCommands(commands: readonly StreamCommand[]): void {
    if (commands.some(({ args }) => args.is(0, "VADD"))) this.#report();
  }

  #report(): void {
    if (this.shard.product !== "slotmesh") this.sink.gap?.(UPDATES_LOST);
  }
}
