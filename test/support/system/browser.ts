// Drives an installed Chromium with Playwright.
import { chromium, type Page } from "playwright-core";
import type { Scope } from "../cleanup.ts";

const PROGRAM = process.env["SLOTMESH_CHROMIUM"] ?? Bun.which("chromium") ?? Bun.which("chromium-browser");
const TIMEOUT_MS = 60_000;
const VIEWPORT = { width: 1280, height: 900 };

export const hasChromium = PROGRAM !== null;

/** One tab for all tests of a file, because each new tab starts a renderer process. */
export class BrowserTab {
  readonly #problems: string[] = [];

  private constructor(readonly page: Page) {
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on("pageerror", (error) => this.#problems.push(String(error)));
    page.on("dialog", (dialog) => {
      this.#problems.push(`dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
  }

  static async launch(scope: Scope): Promise<BrowserTab> {
    const browser = await chromium.launch({
      executablePath: PROGRAM!,
      // The resolver rule keeps Chromium's own services off the network.
      args: ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    });
    scope.defer(() => browser.close());
    const page = await browser.newPage({ viewport: VIEWPORT });
    await page.addInitScript(`addEventListener("securitypolicyviolation", (event) => {
      throw new Error("CSP violation: " + event.violatedDirective);
    })`);
    return new BrowserTab(page);
  }

  /** Loads a page. Closing the scope fails if the page threw an error, opened a dialog or violated its CSP. */
  async open(scope: Scope, url: string): Promise<void> {
    this.#problems.length = 0;
    scope.defer(() => this.#leave());
    await this.page.goto(url);
  }

  async #leave(): Promise<void> {
    const problems = [...this.#problems];
    await this.page.goto("about:blank");
    await this.page.unrouteAll({ behavior: "ignoreErrors" });
    await this.page.setViewportSize(VIEWPORT);
    if (problems.length > 0) throw new Error(problems.join("\n"));
  }
}
