// Parses FT.CURSOR.
import { ReplyError } from "../../../resp/errors.ts";
import { Cursor } from "../../definition/cursor.ts";
import { echo } from "../../query/errors.ts";

export interface CursorRequest {
  readonly action: "READ" | "DEL";
  /** The name of the index. */
  readonly name: string;
  readonly id: number;
  /** Default: that of the previous read. */
  readonly count: number | undefined;
}

/** Throws a ReplyError. */
export function parseCursorRequest(words: readonly string[]): CursorRequest {
  const cursor = new Cursor(words);
  const action = cursor.accept("READ", "DEL");
  if (action === undefined)
    throw new ReplyError(`ERR FT.CURSOR ${echo(cursor.word("FT.CURSOR"))} is not supported: use READ or DEL`);
  const [name, id] = [cursor.word("the index name"), cursor.word("the cursor")];
  if (!/^\d{1,20}$/.test(id)) throw new ReplyError("Bad cursor ID");
  const count = action === "READ" && cursor.accept("COUNT") ? cursor.integer("COUNT", 0) : 0;
  if (!cursor.isAtEnd) throw new ReplyError(`Unknown argument \`${echo(cursor.word("FT.CURSOR"))}\``);
  return { action, name, id: Number(id), count: count || undefined };
}

export const noSuchCursor = ({ action, id }: CursorRequest): ReplyError =>
  new ReplyError(action === "READ" ? `Cursor not found, id: ${id}` : "Cursor does not exist");
