// Validates the options that the set-up line shares with the `intercept` option.
import { describe, invalid } from "./values.ts";

export function readChoice<const Choice>(name: string, value: unknown, choices: readonly Choice[]): Choice {
  if (choices.includes(value as Choice)) return value as Choice;
  throw invalid(name, `one of ${choices.map(describe).join(", ")}`, value);
}

export const CHOICE_READERS = {
  onUnhandledRequest: (value: unknown) =>
    readChoice("onUnhandledRequest", value, ["warn", "error", "bypass"]),
  nativeClients: (value: unknown) => readChoice("nativeClients", value, ["intercept", "bypass"]),
};
