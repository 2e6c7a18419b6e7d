// Drives an installed Chromium with Playwright.
import { type Browser, chromium, type Page } from "playwright-core";
import type { Scope } from "../cleanup.ts";

const PROGRAM = process.env["SLOTMESH_CHROMIUM"] ?? Bun.which("chromium") ?? Bun.which("chromium-browser");
const TIMEOUT_MS = 60_000;

export const hasChromium = PROGRAM !== null;

export async function launchBrowser(scope: Scope): Promise<Browser> {
  const browser = await chromium.launch({
    executablePath: PROGRAM!,
    // The resolver rule keeps Chromium's own services off the network.
    args: ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });
  scope.defer(() => browser.close());
  return browser;
}

/** Opens a page. Closing the scope fails if the page threw an error, opened a dialog or violated its CSP. */
export async function openPage(scope: Scope, browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  const problems: string[] = [];
  scope.defer(async () => {
    await page.close();
    if (problems.length > 0) throw new Error(problems.join("\n"));
  });
  page.setDefaultTimeout(TIMEOUT_MS);
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("dialog", (dialog) => {
    problems.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  await page.addInitScript(`addEventListener("securitypolicyviolation", (event) => {
    throw new Error("CSP violation: " + event.violatedDirective);
  })`);
  await page.goto(url);
  return page;
}
