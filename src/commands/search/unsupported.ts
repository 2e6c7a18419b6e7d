// The commands of RediSearch that slotmesh lacks. They have no rows, so COMMAND does not list them.
import { ReplyError } from "../../resp/errors.ts";

const NAMES = `ADD DEBUG DICTADD DICTDEL DICTDUMP
  DROP GET MGET SAFEADD SETPAYLOAD SPELLCHECK SYNADD
  _ALIASADDIFNX _ALIASDELIFX _ALTERIFNX _CREATEIFNX _DROPIFX _DROPINDEXIFX`;

/** Returns the error for a command that is not in the table, if RediSearch has it. */
export function unsupportedSearchCommand(name: string): ReplyError | undefined {
  const suffix = /^_?ft\.(\w+)$/i.exec(name)?.[1]?.toUpperCase();
  if (suffix === undefined || !NAMES.split(/\s+/).includes(suffix)) return undefined;
  return new ReplyError(`ERR ${name.toUpperCase()} is not supported by slotmesh`);
}
