// Routes the engine's key events to blocked clients, the key feed and keyspace notifications.
import { CLASS_NEW } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { isChange } from "../../engine/events.ts";
import { isImporting, liveDatabase } from "../../engine/keyspace/staging.ts";
import type { EngineEvent } from "../../engine/memory.ts";
import type { KeyFeed } from "../writes/key-feed.ts";
import type { BlockedKeys } from "./blocked-keys.ts";
import type { Notifications } from "./notifications.ts";

export const keyEventRouter =
  (blocking: BlockedKeys, feed: KeyFeed, notifications: Notifications) =>
  (change: EngineEvent): void => {
    const database = liveDatabase(change.database);
    if (isImporting(change.database)) {
      if (feed.isActive && isChange(change.kind))
        feed.importedKeyChanged.emit(database, byteText(change.key));
      return;
    }
    // The master deletes a key of an exported slot. Clients know that key in its live database.
    const event = database === change.database ? change : { ...change, database };
    if (event.kind < CLASS_NEW) return blocking.signalReady(event);
    if (isChange(event.kind)) feed.onEngineEvent(event);
    notifications.notify(event);
  };
