// The entry point of the dashboard's page.
import { render } from "preact";

render(<h1>slotmesh</h1>, document.querySelector("#app")!);
