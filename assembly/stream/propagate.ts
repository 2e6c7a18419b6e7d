// Builds the commands that propagate consumer group changes to replicas and the AOF. As in redis-server,
// XREADGROUP, XCLAIM and XAUTOCLAIM are not propagated themselves. Their effects are propagated as these
// commands:
//
//   XCLAIM key group consumer 0 id TIME unix-ms RETRYCOUNT deliveries FORCE JUSTID LASTID id    an ID was delivered
//   XGROUP SETID key group id ENTRIESREAD count                                                 the last ID advanced
//   XGROUP CREATECONSUMER key group consumer                                                    a consumer was created
//
// XDELEX, XACKDEL, DELREF and ACKED are propagated as XACK, XDEL and XTRIM, which Redis 7.0 and Valkey can apply.
import { STATE_RECORD_LENGTH } from "../abi";
import { IdCell } from "../streamstore/idtree";
import { Name } from "../streamstore/names";
import { Group, Pending } from "../streamstore/stream";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { ID_TEXT, renderId } from "./access";

const TEXT: usize = memory.data(48);
/** Upper bound on the size in bytes of one of these commands, excluding the key, group and consumer names. */
const MAX_FIXED_BYTES: u32 = 16 * RECORD_HEAD + 2 * ID_TEXT + 120;

/**
 * Reserves space for `count` of these commands, given the maximum lengths of the names. Returns false if out
 * of memory.
 */
export function reservePropagation(keyLength: u32, groupLength: u32, consumerLength: u32, count: u32): bool {
  return reserveRecords(<u64>count * (MAX_FIXED_BYTES + keyLength + groupLength + consumerLength));
}

/** Returns the maximum size of an XACK, XDEL or XTRIM with one ID or number. */
export function removalBytes(groupLength: u32): u64 {
  return <u64>Args.length(1) + groupLength + 6 * RECORD_HEAD + ID_TEXT;
}

/** Returns the size of the request as a record, in which up to two arguments may be replaced by IDs. */
export function requestBytes(): u64 {
  let bytes: u64 = 2 * ID_TEXT + <u64>(Args.count() + 1) * RECORD_HEAD;
  for (let i: u32 = 0; i < Args.count(); i++) bytes += Args.length(i);
  return bytes;
}

export function reserveRecords(bytes: u64): bool {
  return bytes + load<u32>(STATE_RECORD_LENGTH) <= 0xf0000000 && Record.reserve(<u32>bytes);
}

export function appendId(ms: u64, seq: u64): void {
  Record.bytes(TEXT, renderId(ms, seq, TEXT));
}

export function appendArgument(at: u32): void {
  Record.bytes(Args.ptr(at), Args.length(at));
}

/**
 * Propagates an XCLAIM that reproduces the state of a pending ID. `cell` is the address of the ID's record in
 * the group's pending entries list.
 */
export function propagateClaim(keyAt: u32, groupAt: u32, group: usize, cell: usize): void {
  const consumer = Pending.consumer(cell);
  Record.request(14);
  Record.text("XCLAIM");
  appendArgument(keyAt);
  appendArgument(groupAt);
  Record.bytes(Name.ptr(consumer), Name.length(consumer));
  Record.integer(0);
  appendId(IdCell.ms(cell), IdCell.seq(cell));
  Record.text("TIME");
  Record.integer(Pending.deliveredAt(cell));
  Record.text("RETRYCOUNT");
  Record.integer(Pending.deliveries(cell));
  Record.text("FORCE");
  Record.text("JUSTID");
  Record.text("LASTID");
  appendId(Group.lastMs(group), Group.lastSeq(group));
}

export function propagateSetId(keyAt: u32, groupAt: u32, group: usize): void {
  Record.request(7);
  Record.text("XGROUP");
  Record.text("SETID");
  appendArgument(keyAt);
  appendArgument(groupAt);
  appendId(Group.lastMs(group), Group.lastSeq(group));
  Record.text("ENTRIESREAD");
  Record.integer(Group.read(group));
}

export function propagateCreateConsumer(keyAt: u32, groupAt: u32, consumerAt: u32): void {
  Record.request(5);
  Record.text("XGROUP");
  Record.text("CREATECONSUMER");
  appendArgument(keyAt);
  appendArgument(groupAt);
  appendArgument(consumerAt);
}

/** Propagates the removal of a pending ID from a group of the stream in argument 1. */
export function propagateAck(group: usize, ms: u64, seq: u64): void {
  Record.request(4);
  Record.text("XACK");
  appendArgument(1);
  Record.bytes(Name.ptr(group), Name.length(group));
  appendId(ms, seq);
}

export function propagateDelete(ms: u64, seq: u64): void {
  Record.request(3);
  Record.text("XDEL");
  appendArgument(1);
  appendId(ms, seq);
}

export function propagateTrim(length: u64): void {
  Record.request(4);
  Record.text("XTRIM");
  appendArgument(1);
  Record.text("MAXLEN");
  Record.integer(length);
}
