// Limits how much of one document is copied out of the engine, which bounds both the time and the JavaScript heap.
import type { ByteBudget } from "../../engine/search/source.ts";
import { ReplyError } from "../../resp/errors.ts";

function budgetOf(mebibytes: number, subject: string): ByteBudget {
  let remaining = mebibytes * 2 ** 20;
  return {
    spend(bytes) {
      if ((remaining -= bytes) < 0) throw new ReplyError(`${subject} exceed the limit of ${mebibytes} MiB`);
    },
  };
}

export const indexingBudget = (): ByteBudget => budgetOf(8, "The indexed values of a document");

export const contentBudget = (): ByteBudget => budgetOf(128, "ERR the returned fields of a document");
