// The command's tests start hundreds of processes. They run the bundles, which load sooner than the sources.
import { execFileSync } from "node:child_process"

export default (): void => {
  // two projects share this set-up
  if (process.env["TOOLSCOPE_BUNDLED"] === "1") return
  process.env["TOOLSCOPE_BUNDLED"] = "1"
  execFileSync(process.execPath, ["scripts/build.mjs", "--no-types"], { cwd: new URL("../../", import.meta.url) })
}
