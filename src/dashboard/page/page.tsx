// The entry point of the dashboard's page.
import { render } from "preact";
import { App } from "./app.tsx";

render(<App />, document.querySelector("#app")!);
