// JSON.MSET. It changes the existing keys under one journal, and then creates the new keys.
import { EVENT_JSON_MSET, EVENT_NEW, REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../abi";
import { Scratch } from "../../../heap/scratch";
import { deleteKey } from "../../../keyspace/access";
import { Events } from "../../../keyspace/events";
import { Args } from "../../../wire/args";
import { replyOk } from "../../../wire/reply";
import { Matches } from "../path/matches";
import { Document } from "../tree/document";
import { refuseNewKeyBelowRoot } from "./errors";
import { findForWrite } from "./matches";
import { Request, run } from "./request";
import { addLastMember, checkCreatable, createKey, replaceMatches, replaceRoot } from "./set";

const TRIPLES = Scratch.at(memory.data(1024, 8), 1024);

/** One key, path and value. The inherited record contains a root value until the command ends. */
@unmanaged
class Triple extends Document {
  /** The key did not exist before the command. */
  isNew: bool;
  /** This triple has added the key to the keyspace. */
  isCreator: bool;
  isChanged: bool;
  keyIndex: u32;

  @inline key(): usize {
    return Args.ptr(this.keyIndex);
  }

  @inline keyLength(): u32 {
    return Args.length(this.keyIndex);
  }
}

/** JSON.MSET key path value [key path value …] */
export function jsonMset(): i32 {
  const status = run(setAll);
  let changes = 0;
  for (let at = TRIPLES.start; at < TRIPLES.end(); at += offsetof<Triple>()) {
    const triple = changetype<Triple>(at);
    triple.close();
    if (status < 0 && triple.isCreator) deleteKey(triple.key(), triple.keyLength());
    if (status < 0 || !triple.isChanged) continue;
    if (triple.isCreator) Events.emit(EVENT_NEW, triple.key(), triple.keyLength());
    Events.changed(EVENT_JSON_MSET, triple.key(), triple.keyLength());
    changes++;
  }
  TRIPLES.clear();
  if (status < 0) return status;
  replyOk();
  return changes;
}

function setAll(request: Request): i32 {
  // The journal refers to the records, so the list must not move.
  if (!TRIPLES.reserve(((Args.count() + 1) / 3) * offsetof<Triple>())) return REFUSED_OUT_OF_MEMORY;
  let status = 0;
  for (let i: u32 = 1; i < Args.count() && status == 0; i += 3) {
    const triple = changetype<Triple>(TRIPLES.extend(offsetof<Triple>()));
    memory.fill(changetype<usize>(triple), 0, offsetof<Triple>());
    triple.keyIndex = i;
    status = setExisting(request, triple);
    request.operand.close();
    request.changes = 0;
  }
  const wanted = Events.suppressCreated();
  for (let at = TRIPLES.start; at < TRIPLES.end() && status == 0; at += offsetof<Triple>())
    if (changetype<Triple>(at).isNew) status = setNew(request, changetype<Triple>(at));
  Events.restoreWanted(wanted);
  return status;
}

/** Checks a triple, and applies it if its key exists. The order of the checks is RedisJSON's. */
function setExisting(request: Request, triple: Triple): i32 {
  const valueIndex = triple.keyIndex + 2;
  let status = request.openForWrite(triple.keyIndex);
  if (status != 0) return status;
  if (valueIndex > Args.count()) return REFUSED_ARITY;
  request.setPath(triple.keyIndex + 1);
  const isRoot = request.isRoot();
  if (!isRoot && !request.hasKey) return refuseNewKeyBelowRoot();
  const path = request.compile();
  if (!isRoot) status = findForWrite(request, path);
  if (!isRoot && status == 0 && Matches.count() == 0) status = checkCreatable(path);
  if (status == 0) status = valueIndex == Args.count() ? REFUSED_ARITY : request.parseOperand(valueIndex);
  if (status != 0) return status;
  if (!isRoot) {
    status = Matches.count() > 0 ? replaceMatches(request) : addLastMember(request, path);
    triple.isChanged = request.changes > 0;
    return status;
  }
  triple.swap(request.operand);
  triple.isChanged = true;
  triple.isNew = !request.hasKey;
  if (request.hasKey) return replaceRoot(request.document, triple);
  triple.trim();
  return 0;
}

/** The key exists if an earlier triple has created it. */
function setNew(request: Request, triple: Triple): i32 {
  const status = request.openForWrite(triple.keyIndex);
  if (status != 0) return status;
  if (request.hasKey) return replaceRoot(request.document, triple);
  triple.isCreator = createKey(triple.keyIndex, triple);
  return triple.isCreator ? 0 : REFUSED_OUT_OF_MEMORY;
}
