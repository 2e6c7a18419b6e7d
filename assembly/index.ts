// Entry point of the engine, the WebAssembly module that stores the keyspace. This file lists all exported
// functions. In their signatures, times and counts wider than 32 bits are f64, byte strings are (ptr, length)
// pairs, and pointers are unsigned.

// Initialisation and memory
export { init } from "./start";
export {
  beginQuarantine,
  endQuarantine,
  quarantineSurplus,
  sparseBytes,
  surplusSlabs,
  takeMovedCount,
} from "./heap/sparse";
export { beginDefrag, defrag } from "./services/defrag";
export { compact, trimBuffers } from "./services/compact";
export { shrinkEncodings } from "./services/reencode";
export { allocBuffer as alloc, resizeBuffer as resize } from "./heap/buffers";
export { free, headroomBytes, reservedBytes, sizeOf, usedBytes } from "./heap/heap";
export { activeBytes, availablePages, hasRun, heapPages, idleBytes, reserve, takeIdle } from "./heap/pages";
export { scoreText } from "./base/doubletext";
export { replyResult, reserveReply, resetReply } from "./wire/reply";
export { runCommand } from "./wire/run";
export { crc16, slotOf } from "./base/crc16";
// Databases, slots and scans
export {
  databaseAverageTtl,
  databaseExpiring,
  databaseKeys,
  prepareDatabase,
  swapDatabases,
} from "./keyspace/database";
export { beginRevealing, noteKeyspaceChange } from "./keyspace/generations";
export { moveSlot } from "./keyspace/moveslot";
export { flushDatabase, flushSlot, slotKeys } from "./keyspace/flush";
export { resetReleasedObjects, releaseWaiting, releasedObjects, waitingObjects } from "./keyspace/lazyfree";
export { listSlot, scan, scanSlot } from "./keyspace/scan";
export { replyKeys, replyScanned } from "./keyspace/scanreply";
export { stepItems } from "./keyspace/steps";
export { collectNewKeys, takeNewKeys } from "./keyspace/newkeys";
export { randomKey } from "./keyspace/randomkey";
export { isWorthPrefetching, locateKeys } from "./prefetch/keys";
export { runRequests } from "./pipeline/run";
export { addDirectCommand, clearDirectCommands } from "./calls/commands";
export { addDirectNumber, addDirectString, continueDirectString } from "./calls/request";
export { beginDirectCall, directCallLog, readDirectReply, runDirectCall } from "./calls/run";
export { clearEvents, isChangeWanted, takeEvents } from "./keyspace/events";
export { takeUnreportedSlots } from "./keyspace/unreported";
export { evict, isEvictionDelayed } from "./eviction/evict";
export { setEviction } from "./eviction/rule";
export { expireCycle } from "./keyspace/expirecycle";
export { expireFieldsCycle, expiredFields, resetExpiredFields } from "./hash/expired";
export { databaseExpiringHashes } from "./keyspace/fieldschedule";
// Single-key operations for TypeScript command handlers
export {
  clockOf,
  copyKey,
  frequencyNow,
  deleteKey,
  expireAtOf,
  memoryOf,
  moveKey,
  renameKey,
} from "./keyspace/access";
export { setExpiry, setString, typeAndEncodingOf, stringOf, typeOf } from "./keyspace/access";
export {
  kindCreatedCount,
  kindEncodingName,
  kindName,
  kindOfModule,
  kindValueCount,
  kindVersion,
} from "./kinds/extended";
export { fieldOf, setField } from "./hash/access";
export { collectionOf, freeElements, listElements, patternValueOf, setList } from "./services/collection";
// Fault injection and introspection
export { fault, inspect } from "./keyspace/fault";
export { listNode, listpackElement } from "./services/listpacks";
export { databaseTableStats, heapStats, stringSpareBytes, valueTableStats } from "./services/stats";
// MIGRATE
export { frameMoving, nextMoving, packMoving, skipMoving, rewindMoving } from "./rdb/movingkeys";
export { dropMoved, markMoving, collectMoving, walkMoving } from "./rdb/movingkeys";
export { closeMoving, isMoving } from "./keyspace/movinglist";
export { freezeSlot, unfreezeSlots } from "./keyspace/transfers";
// RDB serialisation
export { equal as equalBytes } from "./base/bytes";
export { xxh3 } from "./base/xxh3";
export { crc64 } from "./base/crc64";
export { rdbCheckPayload, rdbDump, rdbDumpFor } from "./rdb/payload";
export {
  rdbSlotClose,
  rdbSlotEnd,
  rdbSlotSetDatabase,
  rdbSlotKey,
  rdbSlotLong,
  rdbSlotMore,
  rdbSlotOpen,
} from "./rdb/slotwriter";
export { rdbDumpBegin, rdbDumpClose, rdbDumpMore } from "./rdb/dump";
export { rdbIsReadable, rdbTypeOfByte, rdbVersionOfType } from "./rdb/versions";
export { rdbLoadKeys } from "./rdb/manykeys";
export { rdbAdditions, rdbCount } from "./rdb/additions";
export { rdbClose, rdbFeed, rdbFeedBytes, rdbFeedText, rdbOpen, rdbStore } from "./rdb/load";
export { digestAll, digestKey } from "./services/digest";
export { slotBytes } from "./services/slotbytes";
export { rdbExpand } from "./rdb/read";
export { rdbText, setRdbCompression } from "./rdb/write";
// Commands
export { get, setnx, strlen } from "./string/strings";
export { getset, psetex, set, setex } from "./string/set";
export { getdel, getex } from "./string/getex";
export { append, getrange, setrange } from "./string/ranges";
export { decr, decrby, incr, incrby, incrbyfloat } from "./string/counters";
export { checkRoomForPairs, del, exists, mget, mset, msetnx, touch } from "./string/manykeys";
export { getbit, setbit } from "./bitmap/bits";
export { bitcount, bitpos } from "./bitmap/range";
export { bitop, hasHllSource, storeBitop } from "./bitmap/operation";
export { bitfield, bitfieldRo } from "./bitmap/field";
export { pfadd, pfcount, pfmerge } from "./hyperloglog/commands";
export { pfdebug, pfselftest } from "./hyperloglog/debug";
export { geoadd, geodist, geohash, geopos } from "./geo/members";
export {
  georadius,
  georadiusbymember,
  georadiusbymemberRo,
  georadiusRo,
  geosearch,
  geosearchstore,
} from "./geo/search";
export { restore } from "./rdb/restore";
export { expire, expireat, pexpire, pexpireat } from "./keys/expire";
export { dbsize, expiretime, persist, pexpiretime, pttl, ttl, type } from "./keys/keys";
export { hdel, hmset, hset, hsetnx } from "./hash/hashes";
export { hexists, hget, hlen, hmget, hstrlen } from "./hash/read";
export { hgetall, hkeys, hvals } from "./hash/whole";
export { hincrby, hincrbyfloat } from "./hash/counter";
export { hrandfield } from "./hash/random";
export { hscan } from "./hash/scan";
export { hexpire, hexpireat, hgetdel, hgetex, hpersist, hpexpire, hpexpireat } from "./hash/expire";
export { hexpiretime, hpexpiretime, hpttl, httl } from "./hash/ttl";
export { hsetex } from "./hash/setex";
export { blpop, brpop, llen, lpop, lpush, lpushx, rpop, rpush, rpushx } from "./list/lists";
export { lpos } from "./list/pos";
export { lindex, lrange } from "./list/read";
export { linsert, lrem, lset, ltrim } from "./list/write";
export { blmove, brpoplpush, lmove, lmpop, rpoplpush } from "./list/move";
export { listLength, lmovem } from "./list/movemany";
export { zadd, zincrby, zrem } from "./zset/zsets";
export { zcard, zcount, zlexcount, zmscore, zrank, zrevrank, zscore } from "./zset/read";
export {
  zrange,
  zrangebylex,
  zrangebyscore,
  zrangestore,
  zremrangebylex,
  zremrangebyrank,
  zremrangebyscore,
  zrevrange,
  zrevrangebylex,
  zrevrangebyscore,
} from "./zset/range";
export { bzpopmax, bzpopmin, zmpop, zpopmax, zpopmin } from "./zset/pop";
export { zrandmember } from "./zset/random";
export { zdiff, zdiffstore, zinter, zintercard, zinterstore, zunion, zunionstore } from "./zset/operations";
export { zscan } from "./zset/scan";
export { sadd, scard, sismember, smembers, smismember, smove, srem } from "./set/sets";
export {
  sdiff,
  sdiffstore,
  sinter,
  sdiffcard,
  sunioncard,
  sintercard,
  sinterstore,
  sunion,
  sunionstore,
} from "./set/operations";
export { srandmember } from "./set/random";
export { spop } from "./set/pop";
export { sscan } from "./set/scan";
export { xadd, xdel, xsetid, xtrim } from "./stream/change";
export { hashFields, idempotentWriteCount, xcfgset, xidmprecord } from "./stream/idempotence";
export { xackdel, xdelex } from "./stream/delete";
export { nackCount, xnack } from "./stream/nack";
export { xlen, xrange, xrevrange } from "./stream/range";
export { hasNewEntries, lastIdOf, xread } from "./stream/read";
export { hasEntriesForGroup, xreadgroup, xreadgroupconsumers } from "./stream/readgroup";
export {
  xack,
  xgroupcreate,
  xgroupcreateconsumer,
  xgroupdelconsumer,
  xgroupdestroy,
  xgroupsetid,
} from "./stream/groups";
export { indexPendingIds, nextKeyToIndex, readGroupArgument } from "./stream/claimindex";
export {
  beginTrimPlan,
  continueTrimPlan,
  dropTrimPlan,
  hasTrimPlan,
  takePlannedOffset,
} from "./stream/trimplan";
export { isLongTrim } from "./stream/trimlength";
export { xpending } from "./stream/pending";
export { xautoclaim, xclaim } from "./stream/claim";
export { xinfoconsumers, xinfogroups, xinfostream } from "./stream/info";
export { bfAdd, bfInsert, bfMadd } from "./modules/bloom/commands/add";
export { bfLoadchunk, bfScandump } from "./modules/bloom/commands/chunks";
export { bfExists, bfMexists } from "./modules/bloom/commands/exists";
export { bfCard, bfDebug, bfInfo } from "./modules/bloom/commands/info";
export { bfReserve } from "./modules/bloom/commands/reserve";
export { cmsIncrby, cmsInfo, cmsQuery } from "./modules/countmin/commands/counts";
export { cmsInitbydim, cmsInitbyprob } from "./modules/countmin/commands/create";
export { cmsMerge } from "./modules/countmin/commands/merge";
export { ftSugadd, ftSugdel, ftSugget, ftSuglen } from "./modules/suggestions/commands";
export { topkCount, topkInfo, topkList, topkQuery } from "./modules/topk/commands/read";
export { topkAdd, topkIncrby, topkReserve } from "./modules/topk/commands/write";
export {
  tdigestByrank,
  tdigestByrevrank,
  tdigestCdf,
  tdigestQuantile,
  tdigestRank,
  tdigestRevrank,
  tdigestTrimmedMean,
} from "./modules/tdigest/commands/estimate";
export { tdigestInfo, tdigestMax, tdigestMin } from "./modules/tdigest/commands/info";
export { tdigestAdd, tdigestCreate, tdigestMerge, tdigestReset } from "./modules/tdigest/commands/write";
export { cfAdd, cfAddnx, cfInsert, cfInsertnx } from "./modules/cuckoo/commands/add";
export { cfLoadchunk, cfScandump } from "./modules/cuckoo/commands/chunks";
export { cfCompact, cfDel } from "./modules/cuckoo/commands/delete";
export { cfCount, cfExists, cfMexists } from "./modules/cuckoo/commands/exists";
export { cfDebug, cfInfo } from "./modules/cuckoo/commands/info";
export { cfReserve } from "./modules/cuckoo/commands/reserve";
export { jsonArrappend, jsonArrinsert, jsonArrpop, jsonArrtrim } from "./modules/json/commands/arrays";
export { jsonGet, jsonMget } from "./modules/json/commands/get";
export {
  jsonArrindex,
  jsonArrlen,
  jsonDebug,
  jsonObjkeys,
  jsonObjlen,
  jsonResp,
  jsonStrlen,
  jsonType,
} from "./modules/json/commands/inspect";
export { jsonMset } from "./modules/json/commands/mset";
export { jsonNumincrby, jsonNummultby, jsonNumpowby } from "./modules/json/commands/numbers";
export { jsonClear, jsonDel } from "./modules/json/commands/remove";
export { jsonStrappend, jsonToggle } from "./modules/json/commands/scalars";
export { jsonMerge, jsonSet } from "./modules/json/commands/set";
export { tsAdd, tsDecrby, tsDel, tsIncrby, tsMadd } from "./modules/series/commands/add";
export { tsGet, tsInfo } from "./modules/series/commands/info";
export { seriesLink, seriesUnlink } from "./modules/series/commands/rules";
export { seriesConfigure, seriesCreate, seriesSetDefaultPolicy } from "./modules/series/commands/settings";
export { seriesMatch } from "./modules/series/filter";
export { seriesBindSlots } from "./modules/series/links";
export { seriesAggregate, seriesBegin, seriesQuery, seriesStep } from "./modules/series/query";
export { seriesWriteRows } from "./modules/series/text";
export * from "./modules/series/view";
export { vrandmember, vrange } from "./modules/vectorset/commands/members";
export { vcard, vdim, vemb, vgetattr, vinfo, vismember, vlinks } from "./modules/vectorset/commands/read";
export { vsim } from "./modules/vectorset/commands/similar";
export { vadd, vrem, vsetattr } from "./modules/vectorset/commands/write";
export { addToFieldFilter, keyBitmapOf, resetFieldFilter } from "./keyspace/keyfilter";
export { sourceBuffer, sourceExpiry, sourceFingerprintedBytes, sourceOpen } from "./search/source/document";
export * from "./search/source/hash";
export * from "./search/source/json";
export { rdbVersionForStreams } from "./rdb/stream/type";
export {
  searchAddVectors,
  searchDue,
  searchEnd,
  searchFind,
  searchFindByLength,
  searchInput,
  searchKeyOf,
  searchPut,
  searchReadKey,
  searchRemove,
  searchRemoveSlots,
  searchResultLength,
  searchRevision,
  searchRun,
  searchSortValue,
  searchTags,
  searchTermCounts,
} from "./search/exports";
export { geohashOf as searchGeohash } from "./search/query/spans";
export { searchDocumentCount, searchFieldBytes, searchStats, searchTotalLength } from "./search/stats";
export { createIndex as searchCreate } from "./search/store/index";
export { releaseIndex as searchRelease } from "./search/store/release";
