// JSON.GET and JSON.MGET.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isUtf8 } from "../../../base/utf8";
import { Scratch } from "../../../heap/scratch";
import { Args, isWord } from "../../../wire/args";
import { MAX_LINE_BYTES, Reply, replyArray, replyNull } from "../../../wire/reply";
import { findFirstValue, findValues } from "../path/evaluate";
import { Matches } from "../path/matches";
import { isInvalidPath } from "../path/scanner";
import { JsonReply } from "../text/reply";
import { Builder } from "../tree/builder";
import { Cell, Cells, TAG_SMALL_INTEGER } from "../tree/cell";
import { Document } from "../tree/document";
import { Container, ObjectNode } from "../tree/nodes";
import { addString } from "../tree/scalars";
import { refuseFormatInResp2, refuseMissingPath, refuseReplyFormat } from "./errors";
import { isAnyValue } from "./filters";
import { findForRead, replyMatches } from "./matches";
import { FORMAT_TEXT, FORMAT_UNKNOWN, formatOf, isTextIn, replyFormatted } from "./replies";
import { NO_PATH, Request, isResp3, run } from "./request";

/** The indexes of the arguments that are paths, as u32. */
const PATHS = Scratch.at(memory.data(256, 8), 256);
const LAYOUT = changetype<Layout>(memory.data(offsetof<Layout>(), 4));

/** The indexes of the arguments after INDENT, NEWLINE and SPACE, or 0. */
@unmanaged
class Layout {
  indent: u32;
  newline: u32;
  space: u32;

  reset(): void {
    this.indent = this.newline = this.space = 0;
  }

  begin(): JsonReply {
    const reply = JsonReply.begin();
    if (this.indent != 0) reply.setIndent(Args.ptr(this.indent), Args.length(this.indent));
    if (this.newline != 0) reply.setNewline(Args.ptr(this.newline), Args.length(this.newline));
    if (this.space != 0) reply.setSpace(Args.ptr(this.space), Args.length(this.space));
    return reply;
  }
}

/** JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [FORMAT format] [path …] */
export function jsonGet(): i32 {
  const status = run(get);
  PATHS.clear();
  return status;
}

/** JSON.MGET key … path */
export function jsonMget(): i32 {
  return run((request: Request): i32 => {
    request.setPath(Args.count() - 1);
    const path = request.compile();
    if (path < 0 && !isInvalidPath(path)) return path;
    LAYOUT.reset();
    replyArray(Args.count() - 2);
    for (let i: u32 = 1; i < request.pathIndex; i++) {
      if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
      const isReadable = request.openForRead(i) == 0 && request.hasKey && path >= 0;
      let status = isReadable ? findForRead(request, path) : 0;
      if (status != 0) return status;
      if (!isReadable || (request.isLegacy() && Matches.count() == 0)) replyNull();
      else status = replyText(request);
      if (status != 0) return status;
    }
    return 0;
  });
}

function get(request: Request): i32 {
  let status = readOptions(request);
  if (status == 0) status = request.openForRead(1);
  if (status != 0) return status;
  if (!request.hasKey) {
    replyNull();
    return 0;
  }
  if (request.option != FORMAT_TEXT && isResp3()) return replyExpanded(request);
  if (pathCount() > 1) return replyByPath(request);
  request.pathIndex = pathAt(0);
  status = findForRead(request, request.compile());
  return status != 0 ? status : replyText(request);
}

function readOptions(request: Request): i32 {
  LAYOUT.reset();
  request.option = FORMAT_TEXT;
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (isWord(i, "INDENT")) LAYOUT.indent = ++i;
    else if (isWord(i, "NEWLINE")) LAYOUT.newline = ++i;
    else if (isWord(i, "SPACE")) LAYOUT.space = ++i;
    else if (isWord(i, "FORMAT")) {
      if (!isResp3() && pathCount() == 0) return refuseFormatInResp2();
      if (++i < Args.count()) request.option = formatOf(i, "STRING");
      if (request.option == FORMAT_UNKNOWN) return refuseReplyFormat();
    } else if (!isWord(i, "NOESCAPE") && !PATHS.push(i)) return REFUSED_OUT_OF_MEMORY;
    if (i == Args.count()) return REFUSED_ARITY;
  }
  return pathCount() > 0 || PATHS.push(NO_PATH) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function pathCount(): u32 {
  return PATHS.length / sizeof<u32>();
}

function pathAt(position: u32): u32 {
  return load<u32>(PATHS.start + position * sizeof<u32>());
}

/** Replies with the matches as JSON text. */
function replyText(request: Request): i32 {
  const reply = LAYOUT.begin();
  const status = writeMatches(reply, request.document, request.isLegacy());
  return status != 0 ? status : reply.finish();
}

function writeMatches(reply: JsonReply, document: Document, isLegacy: bool): i32 {
  if (isLegacy && Matches.count() == 0) return refuseMissingPath();
  if (!isLegacy) reply.openArray();
  for (let i: u32 = 0; i < Matches.count(); i++) reply.value(document, Matches.value(i));
  if (!isLegacy) reply.closeArray();
  return 0;
}

/** Replies with the text of an object that has a member for each valid path. One `$` path makes all values arrays. */
function replyByPath(request: Request): i32 {
  let isLegacy = true;
  for (let i: u32 = 0; i < pathCount() && isLegacy; i++) {
    request.pathIndex = pathAt(i);
    isLegacy = request.isLegacy();
  }
  const document = request.document;
  const distinct = request.operand;
  let status = collectDistinctPaths(distinct);
  if (status != 0) return status;
  const paths = distinct.node(distinct.root());
  const reply = LAYOUT.begin();
  reply.openObject();
  for (let i: u32 = 0; i < Container.count(paths); i++) {
    request.pathIndex = Cells.signed(ObjectNode.value(paths, i));
    const path = request.compile();
    if (isInvalidPath(path)) continue;
    status = path < 0 ? path : isLegacy ? findFirstValue(path, document) : findValues(path, document);
    if (status != 0) return status;
    reply.key(Args.ptr(request.pathIndex), Args.length(request.pathIndex));
    status = writeMatches(reply, document, isLegacy);
    if (status != 0) return status;
  }
  reply.closeObject();
  return reply.finish();
}

/** Fills a zeroed record with an object that maps the text of each path to the index of its argument. */
function collectDistinctPaths(document: Document): i32 {
  let hasRoom = document.open(0);
  for (let i: u32 = 0; i < pathCount() && hasRoom; i++) {
    const index = pathAt(i);
    if (!isUtf8(Args.ptr(index), Args.length(index))) continue;
    hasRoom =
      Builder.push(addString(document, Args.ptr(index), Args.length(index))) &&
      Builder.push(Cells.make(TAG_SMALL_INTEGER, index));
  }
  if (hasRoom && Builder.closeObject(document, 0)) return Builder.finish(document);
  Builder.abandon();
  return REFUSED_OUT_OF_MEMORY;
}

/** Replies with an array of matches for each path, also for a legacy path. An invalid path has no match. */
function replyExpanded(request: Request): i32 {
  replyArray(pathCount());
  let status = 0;
  for (let i: u32 = 0; i < pathCount() && status == 0; i++) {
    if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
    request.pathIndex = pathAt(i);
    const path = request.compile();
    if (isInvalidPath(path)) replyArray(0);
    else {
      status = path < 0 ? path : findValues(path, request.document);
      if (status == 0) status = replyMatches(request, isAnyValue, replyWithLayout);
    }
  }
  return status;
}

function replyWithLayout(request: Request, cell: Cell): i32 {
  if (!isTextIn(request.option, cell)) return replyFormatted(request, cell);
  const reply = LAYOUT.begin();
  reply.value(request.document, cell);
  return reply.finish();
}
