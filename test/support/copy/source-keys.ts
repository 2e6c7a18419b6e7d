// Builds what a source passes to a sink.
import { bytesOf } from "../../../src/base/byte-text.ts";
import { joinBytes } from "../../../src/base/copies.ts";
import { OperatorError } from "../../../src/client/errors.ts";
import type { SourceKey } from "../../../src/copy/model.ts";
import { encodeRequest } from "../../../src/resp/encode.ts";

export const keyOf = (name: string, expireAtMs?: number, database = 0): SourceKey => ({
  database,
  key: bytesOf(name),
  expireAtMs,
});

/** Encodes commands whose arguments are separated by spaces. */
export const encoded = (...commands: readonly string[]): Uint8Array =>
  joinBytes(commands.map((command) => encodeRequest(command.split(" "))));

export const libraryOf = (name: string, result: number): Uint8Array =>
  bytesOf(`#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`);

/** Returns the message of the OperatorError with which a promise rejects. */
export const failureOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => "no failure",
    (error: unknown) => (error instanceof OperatorError ? error.message : Promise.reject(error)),
  );
