import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import { findProgram } from "@keelson/image-builder";
import { eventually, type TempDir, tempDir } from "@keelson/testkit";

/** The command line of Chromium, or the reason why there is none. */
export type FoundBrowser =
  { readonly ok: true; readonly argv: readonly string[] } | { readonly ok: false; readonly reason: string };

const FLAGS = [
  "--headless=new",
  "--remote-debugging-pipe",
  "--no-first-run",
  "--disable-gpu",
  "--disable-dev-shm-usage",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // No other name resolves, so the browser reaches nothing but servers of this host.
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
];

/** Finds an installed Chromium. */
export function findBrowser(): FoundBrowser {
  const path = ["chromium-headless-shell", "chromium", "google-chrome"].map((name) => findProgram(name)).find(Boolean);
  if (path === undefined) return { ok: false, reason: "apt-get install chromium-headless-shell" };
  // Chromium's sandbox does not work for root.
  return { ok: true, argv: [path, ...FLAGS, ...(process.getuid?.() === 0 ? ["--no-sandbox"] : [])] };
}

/** Chromium aborts its requests with this error when the host gets a new address, as it does when another test starts a cluster. */
const NETWORK_CHANGED = "net::ERR_NETWORK_CHANGED";
const LOADED = `document.readyState === "complete" && location.href !== "about:blank"`;

/** The answer to a call, or an event. */
interface Answer {
  readonly sessionId?: string;
  readonly params?: { readonly errorText?: string };
  readonly id?: number;
  readonly result?: unknown;
  readonly error?: { readonly message: string };
}

/** Headless Chromium, controlled by the Chrome DevTools Protocol over a pipe. */
export class Browser implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #profile: TempDir;
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
  /** The sessions of the tabs that have lost a request to {@link NETWORK_CHANGED}. */
  readonly #disturbed = new Set<string | undefined>();
  #calls = 0;

  private constructor(child: ChildProcess, profile: TempDir) {
    this.#child = child;
    this.#profile = profile;
    let rest = "";
    (child.stdio[4] as Readable).setEncoding("utf8").on("data", (chunk: string) => {
      const texts = (rest + chunk).split("\0");
      rest = texts.pop() ?? "";
      for (const text of texts) this.#receive(JSON.parse(text) as Answer);
    });
    child.once("exit", () => {
      for (const { reject } of this.#waiting.values()) reject(new Error("the browser has ended"));
    });
  }

  static async start({ argv }: Extract<FoundBrowser, { ok: true }>): Promise<Browser> {
    const profile = await tempDir("browser");
    const [program, ...args] = [...argv, `--user-data-dir=${profile.path}`, "about:blank"];
    const child = spawn(program, args, { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"], detached: true });
    return new Browser(child, profile);
  }

  async open(url: string, prepare?: (tab: Tab) => Promise<unknown>): Promise<Tab> {
    const { targetId } = (await this.call("Target.createTarget", { url: "about:blank" })) as { targetId: string };
    const attach = await this.call("Target.attachToTarget", { targetId, flatten: true });
    const { sessionId } = attach as { sessionId: string };
    const tab = new Tab(this, sessionId);
    await tab.resize(1280, 900);
    await tab.call("Network.enable");
    await prepare?.(tab);
    for (;;) {
      await tab.call("Page.navigate", { url });
      await eventually(() => tab.evaluate<boolean>(LOADED), { what: "the page has loaded" });
      if (!this.#disturbed.delete(sessionId)) return tab;
      // Going to the same address would only move to its fragment.
      await tab.call("Page.navigate", { url: "about:blank" });
    }
  }

  call(method: string, params: object, sessionId?: string): Promise<unknown> {
    const id = ++this.#calls;
    const answer = Promise.withResolvers<unknown>();
    this.#waiting.set(id, answer);
    (this.#child.stdio[3] as Writable).write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    return answer.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { pid, exitCode } = this.#child;
    if (pid !== undefined && exitCode === null) {
      const ended = once(this.#child, "exit");
      process.kill(-pid, "SIGKILL");
      await ended;
    }
    await this.#profile[Symbol.asyncDispose]();
  }

  #receive({ id, result, error, sessionId, params }: Answer): void {
    if (params?.errorText === NETWORK_CHANGED) this.#disturbed.add(sessionId);
    const waiting = this.#waiting.get(id ?? 0);
    this.#waiting.delete(id ?? 0);
    if (error === undefined) waiting?.resolve(result);
    else waiting?.reject(new Error(error.message));
  }
}

/** A page in a {@link Browser}. */
export class Tab {
  readonly #browser: Browser;
  readonly #session: string;

  constructor(browser: Browser, session: string) {
    this.#browser = browser;
    this.#session = session;
  }

  call(method: string, params: object = {}): Promise<unknown> {
    return this.#browser.call(method, params, this.#session);
  }

  /** Evaluates an expression in the page and returns its value, which must be JSON. Waits for a promise. */
  async evaluate<Value>(expression: string): Promise<Value> {
    const answer = await this.call("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    const { result, exceptionDetails } = answer as {
      result: { value: Value };
      exceptionDetails?: { exception?: { description?: string } };
    };
    if (exceptionDetails === undefined) return result.value;
    throw new Error(exceptionDetails.exception?.description ?? "the page threw an exception");
  }

  /** Presses a key as on a keyboard. */
  async press(key: "Tab" | "Enter" | "Escape" | "PageUp" | "ArrowRight"): Promise<void> {
    const code = { Tab: 9, Enter: 13, Escape: 27, PageUp: 33, ArrowRight: 39 }[key];
    const event = { key, code: key, windowsVirtualKeyCode: code, ...(key === "Enter" ? { text: "\r" } : {}) };
    await this.call("Input.dispatchKeyEvent", { type: "keyDown", ...event });
    await this.call("Input.dispatchKeyEvent", { type: "keyUp", ...event });
  }

  /** Sets the size of the window in CSS pixels, and the number of screen pixels for each. */
  async resize(width: number, height: number, deviceScaleFactor = 1): Promise<void> {
    await this.call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor, mobile: false });
  }

  /** Sets a media feature, such as `prefers-color-scheme`. */
  async emulate(name: string, value: string): Promise<void> {
    await this.call("Emulation.setEmulatedMedia", { features: [{ name, value }] });
  }

  /** Returns the visible part of the page as a PNG. */
  async screenshot(): Promise<Buffer> {
    const { data } = (await this.call("Page.captureScreenshot", { format: "png" })) as { data: string };
    return Buffer.from(data, "base64");
  }
}
