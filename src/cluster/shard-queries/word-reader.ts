// Reads the words of a message that one node sends to another for a query over all shards.
import { bytesOf } from "../../base/byte-text.ts";
import { BITMAP_BYTES, type SlotBitmap } from "../../base/slot-bitmap.ts";
import { ReplyError } from "../../resp/errors.ts";

export const MALFORMED = new ReplyError("ERR malformed search message");

/** Every method throws MALFORMED if the next words are not of its type. */
export class WordReader {
  #at = 0;

  constructor(private readonly words: readonly string[]) {}

  text(): string {
    const word = this.words[this.#at++];
    if (word === undefined) throw MALFORMED;
    return word;
  }

  oneOf<const Word extends string>(choices: readonly Word[]): Word {
    const word = this.text() as Word;
    if (!choices.includes(word)) throw MALFORMED;
    return word;
  }

  /** Consumes the next word only if it is this one. */
  accept<const Word extends string>(word: Word): Word | undefined {
    return this.words[this.#at] === word ? this.oneOf([word]) : undefined;
  }

  number(): number {
    return numberOf(this.text());
  }

  slots(): SlotBitmap {
    const word = this.text();
    if (word.length !== BITMAP_BYTES) throw MALFORMED;
    return new Uint8Array(bytesOf(word));
  }

  /** Reads a count, and that many items. */
  list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.number(); left > 0; left--) items.push(read());
    return items;
  }

  rest(): string[] {
    return this.words.slice(this.#at);
  }
}

export function numberOf(word: string): number {
  const number = Number(word);
  if (String(number) !== word) throw MALFORMED;
  return number;
}
