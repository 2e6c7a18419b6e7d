// Stores JSON texts in the debug engine and reads them back, for the tests of the parser and the writer.
import "../debug-engine.ts";
import { InProcess } from "../engine/inprocess.ts";
import { drainLazyFree } from "../fuzz/fuzzer.ts";
import { type Argument, plain } from "../resp.ts";

export class TextEngine extends InProcess {
  /** Returns a reply as text. An error starts with "-". */
  call(...args: readonly Argument[]): string {
    return String(plain(this.run(...args).reply.value));
  }

  /** Returns the text of the stored document, or the error of JSON.SET. */
  rewrite(text: string | Uint8Array): string {
    const reply = this.call("JSON.SET", "k", "$", text);
    return reply === "OK" ? this.call("JSON.GET", "k") : reply;
  }

  /** Returns the allocated bytes with a fixed document under the key. */
  settledBytes(): number {
    this.must("JSON.SET", "k", "$", "0");
    drainLazyFree(this);
    return this.memory.usedBytes;
  }
}
