// Chooses the password that signs the hellos of a master's sentinels (signed-hellos.ts).
import type { Master } from "./instance.ts";
import type { SentinelState } from "./state.ts";

/** Returns the password with which the sentinels of a master sign, or an empty string if there is none. */
export const signingPassword = ({ settings, environment }: SentinelState, master: Master): string =>
  settings.password || environment.password || master.settings.password;

/** Returns the warnings about passwords that a client of a monitored server could obtain. */
export function passwordWarnings(state: SentinelState): readonly string[] {
  const hasPassword = state.masters.values().some((master) => signingPassword(state, master) !== "");
  if (state.signedHellos?.isRequired === true || !hasPassword) return [];
  return [
    "Any user of a monitored server who may publish on __sentinel__:hello can make this sentinel send its " +
      "passwords to another address. Remove 'sentinel-signed-hellos no', or deny that channel " +
      "to other users with the ACL rule 'resetchannels'.",
  ];
}
