/**
 * A real browser: Chromium as Debian packages it. Where the machine has none, root installs it.
 */
import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { type Browser, chromium } from "playwright-core"

const paths = [
  "/usr/bin/chromium",
  "/usr/bin/google-chrome",
  "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome"
]
const find = () => paths.find((path) => existsSync(path))

const install = (): string => {
  if (process.getuid?.() === 0) {
    const apt = (...args: ReadonlyArray<string>) =>
      execFileSync("apt-get", ["-q", "-o", "DPkg::Lock::Timeout=300", ...args], {
        env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
        stdio: ["ignore", "ignore", "inherit"]
      })
    apt("update")
    apt("install", "-y", "--no-install-recommends", "chromium", "fonts-dejavu-core")
  }
  const found = find()
  if (found === undefined) throw new Error("install Chromium: apt-get install chromium")
  return found
}

export const chromiumPath = (): string => find() ?? install()

/** Chromium has no sandbox for root. */
export const launch = (): Promise<Browser> =>
  chromium.launch({ executablePath: chromiumPath(), args: process.getuid?.() === 0 ? ["--no-sandbox"] : [] })
