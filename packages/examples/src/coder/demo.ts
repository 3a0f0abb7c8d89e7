/**
 * Plays a user of the coding agent, on a temporary repository. The model is scripted; the commands, signals and the restart are real.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { styleText } from "node:util"
import { makeProject } from "./project.ts"

const root = mkdtempSync(join(tmpdir(), "toolscope-coder-"))
const folder = join(root, "shop")

const narrate = (text: string): void => console.log(styleText("cyan", `\n-- ${text}`))

const until = async (what: string, holds: () => boolean | Promise<boolean>): Promise<void> => {
  const deadline = Date.now() + 60_000
  for (; !(await holds()); await sleep(50)) if (Date.now() > deadline) throw new Error(`waited in vain for ${what}`)
}

/** With `isQuiet`, the screen stays hidden until `show`. */
const start = (isQuiet: boolean) => {
  const words = [...process.execArgv, join(import.meta.dirname, "scripted.ts"), folder, join(root, "log.db")]
  const app = spawn(process.execPath, words, { stdio: ["pipe", "pipe", "inherit"] })
  process.once("exit", () => app.kill("SIGKILL"))
  let screen = ""
  app.stdout.setEncoding("utf8").on("data", (text: string) => {
    screen += text
    if (!isQuiet) process.stdout.write(text)
  })
  const see = async (text: string): Promise<void> => {
    await until(`"${text}"`, () => screen.includes(text))
    screen = screen.slice(screen.indexOf(text) + text.length)
  }
  const type = (line: string): void => void app.stdin.write(`${line}\n`)
  const approve = async (): Promise<void> => {
    await see("(y/n)")
    narrate("y")
    type("y")
  }
  return { app, see, type, approve, show: () => (isQuiet = false) }
}

const findPort = (): string | undefined => /^port (\d+)/m.exec(readFileSync(join(folder, "dev.log"), "utf8"))?.[1]

const isServing = (): Promise<boolean> =>
  fetch(`http://127.0.0.1:${findPort()!}`).then(
    ({ ok }) => ok,
    () => false
  )

try {
  makeProject(folder)
  const first = start(false)
  first.type("Start the dev server, and get the tests to pass.")
  await first.approve()
  await first.see("100 cents")
  first.type("Leave the tests as they are.")
  await first.see("[Answered]")
  await until("the dev server", () => findPort() !== undefined)

  first.type("Run the soak test.")
  await first.approve()
  await first.see("round 3")
  narrate("Ctrl-C")
  first.app.kill("SIGINT")
  await first.see("[Stopped]")
  narrate(`The dev server ${(await isServing()) ? "still answers" : "has ended"}.`)

  first.type("Commit the fix.")
  await first.see("(y/n)")
  narrate("kill -9")
  first.app.kill("SIGKILL")
  await until("the end of the dev server", async () => !(await isServing()))
  narrate("The dev server has ended with its owner. After a restart, the approval is still open: y")

  const second = start(true)
  await second.see("(y/n)")
  second.show()
  second.type("y")
  await second.see("[Answered]")
  second.app.stdin.end()
  await once(second.app, "exit")
} finally {
  rmSync(root, { recursive: true, force: true })
}
