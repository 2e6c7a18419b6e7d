// Sends requests about a key whose slot may be migrating, and checks the form of the replies.
import type { CommandLink } from "../../client/command-link.ts";
import { errorReplyOf, NodeReplyError } from "../../client/errors.ts";
import { parseRedirect, type Redirect } from "../../client/redirect.ts";
import type { Part } from "../../resp/encode.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";

/** Sends a command whose first argument is the key. */
export type Ask = (command: string, ...args: readonly Part[]) => Promise<ReplyValue>;

export const redirectOf = (error: unknown): Redirect | undefined => parseRedirect(errorReplyOf(error) ?? "");

/** Like `askBytes`, but also reaches a key in a slot that the node is still importing. */
export async function askAboutKey(link: CommandLink, ...request: readonly Part[]): Promise<ReplyValue> {
  try {
    return await link.askBytes(...request);
  } catch (error) {
    if (redirectOf(error)?.kind !== "MOVED") throw error;
    const [, reply] = await Promise.all([link.ask("ASKING").catch(ignoreRefusal), link.askBytes(...request)]);
    return reply;
  }
}

/** Ignores the error reply to an optional request, such as NOPERM. Rethrows redirects and connection errors. */
export function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof NodeReplyError) || redirectOf(error) !== undefined) throw error;
}

export function arrayOf(reply: ReplyValue | undefined): readonly ReplyValue[] {
  if (!Array.isArray(reply)) throw new Error("expected an array reply");
  return reply as readonly ReplyValue[];
}

export const stringsOf = (reply: ReplyValue | undefined): string[] => arrayOf(reply).map(String);
