// Reads a request body of a declared length, or in chunked encoding.
import { HttpError } from "../../http-error.ts";

const MAX_LINE_BYTES = 1024;
const CHUNK_SIZE = /^([\da-f]{1,12})(?:;[\t -~]*)?$/i;

export class BodyReader {
  /** The body so far, as a byte string. */
  text = "";
  /** What follows the `#remaining` bytes of data. */
  #next: "size" | "end of chunk" | "trailer" | "nothing";
  #remaining = 0;

  /** Throws an HttpError if the declared length exceeds the limit. */
  constructor(
    length: number | "chunked",
    private readonly maxBytes: number,
  ) {
    this.#next = length === "chunked" ? "size" : "nothing";
    if (length !== "chunked") this.#expect(length);
  }

  get isComplete(): boolean {
    return this.#next === "nothing" && this.#remaining === 0;
  }

  /** Returns the part of the input that it has not consumed. Throws an HttpError. */
  read(input: string): string {
    for (let at = 0; ;) {
      const data = input.slice(at, at + this.#remaining);
      this.text += data;
      this.#remaining -= data.length;
      at += data.length;
      if (this.#remaining > 0 || this.#next === "nothing") return input.slice(at);
      const end = input.indexOf("\r\n", at);
      if ((end < 0 ? input.length : end) - at > MAX_LINE_BYTES) throw malformed();
      if (end < 0) return input.slice(at);
      this.#readLine(input.slice(at, end));
      at = end + 2;
    }
  }

  #readLine(line: string): void {
    if (this.#next === "size") {
      const digits = CHUNK_SIZE.exec(line)?.[1];
      if (digits === undefined) throw malformed();
      this.#expect(parseInt(digits, 16));
      this.#next = this.#remaining === 0 ? "trailer" : "end of chunk";
    } else if (line === "") this.#next = this.#next === "trailer" ? "nothing" : "size";
    else if (this.#next !== "trailer" || /[\r\n]/.test(line)) throw malformed();
  }

  #expect(length: number): void {
    if (this.text.length + length > this.maxBytes)
      throw new HttpError(413, `ERR max request size exceeded: the limit is ${this.maxBytes} bytes`);
    this.#remaining = length;
  }
}

const malformed = (): HttpError => new HttpError(400, "ERR the chunked encoding of the body is malformed");
