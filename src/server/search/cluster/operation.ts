// One search command while other nodes work on it. It proceeds in steps, each of which follows some responses.
import { ReplyError } from "../../../resp/errors.ts";
import { Retries } from "../../peers/retries.ts";
import type { Write } from "../deferred-reply.ts";

/** Receives the reply, or the error that takes its place. */
export type OnEnd = (result: Write | ReplyError) => void;

export class Operation {
  readonly retries: Retries;
  /** Makes the reply part of a larger one. */
  wrapReply: ((write: Write) => Write) | undefined;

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
    this.onEnd(result instanceof ReplyError ? result : (this.wrapReply?.(result) ?? result));
  };
}
