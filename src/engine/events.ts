// Maps the key events that the engine (the WebAssembly module) records to the names and classes of keyspace
// notifications (`notify-keyspace-events`).
import * as abi from "../../assembly/abi.ts";

/** Event class for each flag character of `notify-keyspace-events`. */
export const EVENT_CLASSES = {
  g: abi.CLASS_GENERIC,
  $: abi.CLASS_STRING,
  l: abi.CLASS_LIST,
  s: abi.CLASS_SET,
  h: abi.CLASS_HASH,
  z: abi.CLASS_ZSET,
  t: abi.CLASS_STREAM,
  x: abi.CLASS_EXPIRED,
  e: abi.CLASS_EVICTED,
  m: abi.CLASS_MISSED,
  n: abi.CLASS_NEW,
} as const;

/**
 * Notification name for each EVENT_ constant. Events of the internal classes have no name.
 */
export const EVENT_NAMES: ReadonlyMap<number, string> = new Map([
  [abi.EVENT_EXPIRED, "expired"],
  [abi.EVENT_NEW, "new"],
  [abi.EVENT_KEYMISS, "keymiss"],
  [abi.EVENT_EVICTED, "evicted"],
  [abi.EVENT_DEL, "del"],
  [abi.EVENT_EXPIRE, "expire"],
  [abi.EVENT_PERSIST, "persist"],
  [abi.EVENT_RENAME_FROM, "rename_from"],
  [abi.EVENT_RENAME_TO, "rename_to"],
  [abi.EVENT_MOVE_FROM, "move_from"],
  [abi.EVENT_MOVE_TO, "move_to"],
  [abi.EVENT_COPY_TO, "copy_to"],
  [abi.EVENT_RESTORE, "restore"],
  [abi.EVENT_SET, "set"],
  [abi.EVENT_SETRANGE, "setrange"],
  [abi.EVENT_APPEND, "append"],
  [abi.EVENT_INCRBY, "incrby"],
  [abi.EVENT_INCRBYFLOAT, "incrbyfloat"],
  [abi.EVENT_SETBIT, "setbit"],
  [abi.EVENT_PFADD, "pfadd"],
  [abi.EVENT_LPUSH, "lpush"],
  [abi.EVENT_RPUSH, "rpush"],
  [abi.EVENT_LPOP, "lpop"],
  [abi.EVENT_RPOP, "rpop"],
  [abi.EVENT_LINSERT, "linsert"],
  [abi.EVENT_LSET, "lset"],
  [abi.EVENT_LREM, "lrem"],
  [abi.EVENT_LTRIM, "ltrim"],
  [abi.EVENT_SORTSTORE, "sortstore"],
  [abi.EVENT_SADD, "sadd"],
  [abi.EVENT_SREM, "srem"],
  [abi.EVENT_SPOP, "spop"],
  [abi.EVENT_SINTERSTORE, "sinterstore"],
  [abi.EVENT_SUNIONSTORE, "sunionstore"],
  [abi.EVENT_SDIFFSTORE, "sdiffstore"],
  [abi.EVENT_HSET, "hset"],
  [abi.EVENT_HINCRBY, "hincrby"],
  [abi.EVENT_HINCRBYFLOAT, "hincrbyfloat"],
  [abi.EVENT_HDEL, "hdel"],
  [abi.EVENT_HEXPIRE, "hexpire"],
  [abi.EVENT_HPERSIST, "hpersist"],
  [abi.EVENT_HEXPIRED, "hexpired"],
  [abi.EVENT_ZADD, "zadd"],
  [abi.EVENT_ZINCR, "zincr"],
  [abi.EVENT_ZREM, "zrem"],
  [abi.EVENT_ZREMRANGEBYSCORE, "zremrangebyscore"],
  [abi.EVENT_ZREMRANGEBYRANK, "zremrangebyrank"],
  [abi.EVENT_ZREMRANGEBYLEX, "zremrangebylex"],
  [abi.EVENT_ZDIFFSTORE, "zdiffstore"],
  [abi.EVENT_ZINTERSTORE, "zinterstore"],
  [abi.EVENT_ZUNIONSTORE, "zunionstore"],
  [abi.EVENT_ZRANGESTORE, "zrangestore"],
  [abi.EVENT_ZPOPMIN, "zpopmin"],
  [abi.EVENT_ZPOPMAX, "zpopmax"],
  [abi.EVENT_GEOSEARCHSTORE, "geosearchstore"],
  [abi.EVENT_GEORADIUSSTORE, "georadiusstore"],
  [abi.EVENT_XADD, "xadd"],
  [abi.EVENT_XTRIM, "xtrim"],
  [abi.EVENT_XDEL, "xdel"],
  [abi.EVENT_XSETID, "xsetid"],
  [abi.EVENT_XGROUP_CREATE, "xgroup-create"],
  [abi.EVENT_XGROUP_SETID, "xgroup-setid"],
  [abi.EVENT_XGROUP_DESTROY, "xgroup-destroy"],
  [abi.EVENT_XGROUP_CREATECONSUMER, "xgroup-createconsumer"],
  [abi.EVENT_XGROUP_DELCONSUMER, "xgroup-delconsumer"],
]);

/** Returns true if the event means that its key was modified. */
export const isChange = (kind: number): boolean =>
  kind >= abi.CLASS_CHANGES && (kind & abi.EVENT_NOTIFY_ONLY) === 0;

/** Returns true if the event means that fields of its key have expired. */
export const isFieldExpiry = (kind: number): boolean =>
  kind === abi.EVENT_HEXPIRED || kind === abi.EVENT_LAST_FIELD_EXPIRED;
