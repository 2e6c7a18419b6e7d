// Writes a text field that a kind produces in pieces (`Field.setProducer`).
//
// A short text is produced whole, and written like any string. A long one is never held in memory. Its length
// precedes it, so it is produced twice, to count it and to write it, and it is not compressed. `LongText` (text.ts)
// keeps the phase, the number of bytes produced in that phase, and the job:
//
//   job  | text length u32 | the producer's state |
import { allocBuffer } from "../../heap/buffers";
import { LongText, WHOLE_TEXT } from "../text";
import { HEAD_ROOM, Out, reserve, writeLength, writeString } from "../write";
import { Field, MIN_PIECE_ROOM, PRODUCER_STATE_BYTES } from "./field";

const COUNTING: u32 = 1;
const WRITING: u32 = 2;
const STATE: u32 = 4;
/** Two pieces fit in the initial output buffer. */
const PIECE_ROOM: u32 = WHOLE_TEXT >> 1;
const SHORT_STATE: usize = memory.data(PRODUCER_STATE_BYTES, 8);

/** Like `writeText`, for the text of `Field.producer`. */
export function writeProduced(record: usize, budget: u32): bool {
  if (Field.textLength <= WHOLE_TEXT) return writeShort(record);
  if (LongText.isInSteps()) return LongText.isOpen() ? writeStep(record, budget) : beginLong();
  let isWritten = beginLong();
  while (isWritten && LongText.isOpen()) isWritten = writeStep(record, u32.MAX_VALUE);
  LongText.close();
  return isWritten;
}

/** Produces the text in the spare room of the output buffer, after the room for its RDB form. */
function writeShort(record: usize): bool {
  const formBytes = HEAD_ROOM + Field.textLength;
  const room = Field.textLength + MIN_PIECE_ROOM;
  if (!reserve(formBytes + room)) return false;
  const text = Out.end() + formBytes;
  let length: u32 = 0;
  for (let piece: u32 = 1; piece != 0; length += piece)
    piece = Field.producer(record, SHORT_STATE, length == 0, text + length, room - length);
  return writeString(text, length);
}

/** Produces nothing yet, because the caller may give up once it sees that the value is large. */
function beginLong(): bool {
  const job = allocBuffer(STATE + PRODUCER_STATE_BYTES);
  if (job != 0) LongText.advance(COUNTING, job, 0);
  return job != 0;
}

/** Produces about `budget` bytes, or the rest of the phase. */
function writeStep(record: usize, budget: u32): bool {
  const job = LongText.job();
  const phase = LongText.phase();
  const start = LongText.copied();
  let length = start;
  do {
    if (!reserve(PIECE_ROOM)) return false;
    const piece = Field.producer(record, job + STATE, length == 0, Out.end(), PIECE_ROOM);
    if (piece == 0) {
      endPhase(job, length);
      return true;
    }
    if (phase == WRITING) Out.extend(piece);
    length += piece;
  } while (length - start < budget);
  LongText.advance(phase, job, length);
  return true;
}

function endPhase(job: usize, length: u32): void {
  if (LongText.phase() == WRITING) {
    assert(length == load<u32>(job), "a produced text has changed");
    return LongText.close();
  }
  store<u32>(job, length);
  writeLength(length);
  LongText.advance(WRITING, job, 0);
}
