// The setup of a node: its settings and its ACL users.
import type { Node } from "../../server/node.ts";
import { type Settings, settingsOf } from "../nodes/node-reset.ts";
import { UsersSnapshot } from "../nodes/users.ts";

export interface Setup {
  readonly settings: Settings;
  readonly users: UsersSnapshot;
}

export const setupOf = ({ config, layers }: Node): Setup => ({
  settings: settingsOf(config),
  users: new UsersSnapshot(layers.access.acl.users),
});
