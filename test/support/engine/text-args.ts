// Stand-ins for request arguments and the reply buffer, backed by JavaScript memory. They let tests call
// command handlers without the WebAssembly engine.
export class TextArgs {
  constructor(readonly words: readonly string[]) {}

  get count(): number {
    return this.words.length;
  }

  is(index: number, word: string): boolean {
    return this.text(index).toUpperCase() === word;
  }

  integer(index: number): bigint | undefined {
    const text = this.text(index);
    return /^(0|-?[1-9]\d{0,17})$/.test(text) ? BigInt(text) : undefined;
  }

  number(index: number): number | undefined {
    const value = Number(this.integer(index));
    return Number.isSafeInteger(value) ? value : undefined;
  }

  text(index: number): string {
    return this.words[index] ?? "";
  }

  latin1(index: number): string {
    return this.text(index);
  }

  get buffer(): Uint8Array {
    return Buffer.from(this.words.join(""));
  }

  ptr(index: number): number {
    return Buffer.byteLength(this.words.slice(0, index).join(""));
  }

  length(index: number): number {
    return Buffer.byteLength(this.text(index));
  }

  bytes(index: number): Uint8Array {
    return Buffer.from(this.text(index));
  }
}

/** A growable reply buffer in JavaScript memory. */
export class TextArena {
  bytes = new Uint8Array(1024);
  end = 0;

  reserve(length: number): void {
    if (this.end + length <= this.bytes.length) return;
    const larger = new Uint8Array((this.end + length) * 2);
    larger.set(this.bytes.subarray(0, this.end));
    this.bytes = larger;
  }
}
