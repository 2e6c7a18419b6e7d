// The state that all views share.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Snapshot } from "../../polling/model.ts";
import type { LiveState } from "../model/live-state.ts";
import type { ConsoleSession } from "./console-session.ts";
import type { Theme } from "./theme.ts";

export type MapMode = "owner" | "keys" | "load";

export interface Dashboard extends LiveState {
  readonly snapshot: Snapshot;
  readonly theme: Theme;
  readonly mapMode: MapMode;
  readonly setMapMode: (mode: MapMode) => void;
  readonly consoleSession: ConsoleSession;
  readonly database: number;
  readonly setDatabase: (database: number) => void;
}

export const DashboardContext = createContext<Dashboard | undefined>(undefined);

export const useDashboard = (): Dashboard => useContext(DashboardContext)!;
