// Shortcuts for GETDEL, and for GETEX with a time in the future. The handlers take the other requests.
import { EVENT_DEL } from "../abi";
import { LEFT_TO_HANDLER, RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { applyExpiry, recordExpiry } from "../keys/expire";
import { Events } from "../keyspace/events";
import { lookupForDelete, lookupRead, lookupWrite } from "../keyspace/expiry";
import { optionTimeAt } from "../keyspace/expirytime";
import { prepareRewrite } from "../keyspace/rewrite";
import { removeFound } from "../keyspace/slottable";
import { Args } from "../wire/args";
import { Record } from "../wire/record";
import { Reply } from "../wire/reply";
import { replyString } from "./strings";

/** GETDEL key */
export function getdel(): i32 {
  const key = Args.ptr(1);
  const length = Args.length(1);
  const refused = prepareRewrite(0);
  if (refused < 0) return refused;
  const status = replyString(lookupRead(Args.slot(), key, length));
  // A replica hides an expired key from the read, but still stores it.
  if (status < 0 || lookupForDelete(Args.slot(), key, length) == 0) return status;
  removeFound(Args.slot());
  Events.changed(EVENT_DEL, key, length);
  Record.request(2);
  Record.text("DEL");
  Record.bytes(key, length);
  return 1 | RECORDED;
}

/** GETEX key EX | PX | EXAT | PXAT time */
export function getex(): i32 {
  const key = Args.ptr(1);
  const length = Args.length(1);
  const atMs = optionTimeAt(2);
  if (Args.count() != 4 || atMs == 0) return LEFT_TO_HANDLER;
  const refused = prepareRewrite(0);
  if (refused < 0) return refused;
  const replyAt = Reply.written();
  const entry = lookupRead(Args.slot(), key, length);
  const status = replyString(entry);
  if (status < 0 || entry == 0) return status;
  if (!applyExpiry(lookupWrite(Args.slot(), key, length), atMs)) {
    Reply.truncate(replyAt);
    return REFUSED_OUT_OF_MEMORY;
  }
  recordExpiry(3, atMs);
  return 1 | RECORDED;
}
