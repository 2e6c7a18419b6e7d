// Encodes a template's requests in advance.
import { record, type Recording } from "../generator/tracks.ts";
import { parseTemplate } from "./form.ts";

/**
 * Returns a recording with one request per key number. That request consists of all commands of the template, so they
 * stay in one pipeline.
 * @param captured the bytes that replace `?`, as Latin-1
 */
export function recordTemplate(template: string, keys: number, captured = ""): Recording {
  const commands = parseTemplate(template);
  // The first line of a function library starts with `#!`.
  const parts = commands.map((args) => args.map((arg) => (arg === "?" ? [captured] : arg.split(/#(?!!)/))));
  const encodeFor = (key: number): Buffer => {
    let text = "";
    for (const args of parts) {
      text += `*${args.length}\r\n`;
      for (const pieces of args) {
        const arg = pieces.join(String(key));
        text += `$${arg.length}\r\n${arg}\r\n`;
      }
    }
    return Buffer.from(text, "latin1");
  };
  const requests = Array.from({ length: keys }, (_, key) => encodeFor(key));
  return { ...record(requests), commandsPerRequest: commands.length };
}
