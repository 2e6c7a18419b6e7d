// One search command while other nodes work on it. It proceeds in steps, each of which follows some responses.
import { ReplyError } from "../../../resp/errors.ts";
import type { Reply } from "../../../resp/reply.ts";
import { Retries } from "../../catalogs/retries.ts";

/** Receives the reply, or the error that takes its place. */
export type OnEnd = (result: ((reply: Reply) => void) | ReplyError) => void;

export class Operation {
  readonly retries: Retries;

  constructor(
    windowMs: number,
    private readonly onEnd: OnEnd,
  ) {
    this.retries = new Retries(windowMs);
  }

  /** Runs a step, unless the operation has ended. A ReplyError of the step ends the operation. */
  continue(step: () => void): void {
    if (this.retries.isStopped) return;
    try {
      step();
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.end(error);
    }
  }

  readonly end: OnEnd = (result) => {
    if (this.retries.isStopped) return;
    this.retries.stop();
    this.onEnd(result);
  };
}
