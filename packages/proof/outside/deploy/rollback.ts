/**
 * `npm run outside rollback -- FOLDER`: a job and a chat die while an async call runs. The built clone of 0.9 in FOLDER, which
 * knows no such calls, takes over, and then this checkout again. Fails unless each ends with an answer, and no write repeats.
 */
import { execFile } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root } from "../../../integration/test/install/packages.ts"

const [old] = process.argv.slice(2)
if (old === undefined) {
  console.error("name a clone of release 0.9, after `npm ci`: npm run outside rollback -- FOLDER")
  process.exit(2)
}
const app = readFileSync(join(import.meta.dirname, "asyncApp.ts"), "utf8")

const runIn = (cwd: string, ...args: ReadonlyArray<string>) =>
  new Promise<string>((resolve) => {
    const flags = ["--input-type=module-typescript", "-", ...args]
    const child = execFile(process.execPath, flags, { cwd }, (_, stdout) => resolve(stdout.trim().split("\n").at(-1)!))
    child.stdin!.end(app)
  })

const play = async (kind: string, death: string) => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-rollback-"))
  await runIn(root, kind, folder, death)
  const back = await runIn(old, kind, folder)
  const forward = await runIn(root, kind, folder)
  const writes = readFileSync(join(folder, "ledger"), "utf8").match(/^(?:mail|save|post)$/gm)!
  rmSync(folder, { recursive: true })
  const isRight = forward.startsWith("Answered") && writes.join() === "mail,save,post"
  if (!isRight) process.exitCode = 1
  console.log(
    `${isRight ? "ok  " : "FAIL"} a ${kind} dies at ${death}: ${writes.join()}\n     0.9: ${back}\n     then: ${forward}`
  )
}

for (const kind of ["job", "chat"]) await Promise.all(["turn 2", "save", "turn 4"].map((death) => play(kind, death)))
