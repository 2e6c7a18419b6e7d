// The stemmers of the languages.
import { expect, test } from "bun:test";
import { fromUnicode } from "../../../../src/base/byte-text.ts";
import { findLanguage, type Language } from "../../../../src/search/analysis/languages.ts";
import { stemTerm } from "../../../../src/search/analysis/terms.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

/** Two forms of one word. */
const FORMS: Record<Language, string> = {
  arabic: "الكتاب كتاب",
  armenian: "քաղաքներ քաղաքների",
  danish: "husene huset",
  dutch: "boeken boek",
  english: "walking walked",
  finnish: "talossa talosta",
  french: "chevaux cheval",
  german: "häuser haus",
  greek: "δρόμοσ δρόμοι",
  hindi: "लड़का लड़के",
  hungarian: "házban házak",
  indonesian: "membaca dibaca",
  irish: "mbád bád",
  italian: "parlare parlando",
  lithuanian: "namas namai",
  nepali: "घरमा घरहरू",
  norwegian: "husene huset",
  portuguese: "falando falaram",
  romanian: "copacul copacului",
  russian: "книгами книги",
  serbian: "gradovi gradova",
  spanish: "hablando hablaron",
  swedish: "bilarna bilar",
  tamil: "வீடுகள் வீடு",
  turkish: "kitaplar kitapta",
};
const ROWS = Object.entries(FORMS) as [Language, string][];

test.each(ROWS)("%s gives one stem to %s", (language, forms) => {
  const [first, second] = forms.split(" ").map((word) => stemTerm(fromUnicode(word), language));
  expect(first).toBeDefined();
  expect(second).toBe(first);
  expect(findLanguage(language.toUpperCase())).toBe(language);
});

test.each(ROWS)("%s accepts fragments, repetitions and invalid UTF-8", (language, forms) => {
  const bytes = fromUnicode(`${forms}'\0😀`);
  for (let start = 0; start < bytes.length; start += 2)
    for (let end = start + 1; end <= bytes.length; end++) {
      const part = bytes.slice(start, end);
      for (const word of [part, part.repeat(64 / part.length)])
        expect(stemTerm(word, language)?.[0] ?? "\x01").toBe("\x01");
    }
});

test.each([
  ["turkish", "sonuç sonucu sonuçlar"],
  ["serbian", "đak djak đaka"],
])("in %s, ASCII and other forms find each other: %s", (language, forms) => {
  const peer = new Peer(bareNode(scope));
  const words = forms.split(" ").map((word) => Buffer.from(word));
  peer.must("FT.CREATE", "index", "LANGUAGE", language, "SCHEMA", "text", "TEXT");
  for (const word of words) peer.must("HSET", word, "text", word);
  for (const word of words) expect(peer.ask("FT.SEARCH", "index", word, "LIMIT", 0, 0)).toBe("*1\r\n:3\r\n");
});
