/**
 * Commands that we print do what they say when a real shell reads them.
 */
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { shellLine } from "../../src/internal/terminal/shell.ts"
import { fixture, folder, inProcess } from "../command.ts"

const wordsOf = (line: string) =>
  execFileSync("bash", ["-c", `printf '%s\\0' ${line}`], { encoding: "utf8" })
    .split("\0")
    .slice(0, -1)

const paste = (line: string) => inProcess(wordsOf(line).slice(1))

const ids = ["Ada's trip; echo $HOME *", "red\u001b[31m\tü\n'\\\u200b", "--trip"]

for (const id of ids)
  it(`the lines that answer and continue the session ${JSON.stringify(id)} can be pasted`, async () => {
    using files = folder()
    const plan = files.write("my plan.json", { toolscope: 1, plan: { call: "room" } })
    const log = ["--log", files.path("my log.db")]
    const { stderr } = await inProcess(["run", plan, "--tools", fixture("asking.ts"), ...log, `--session=${id}`])
    const { stdout } = await inProcess(["sessions", "show", ...log, "--", id])
    assert.notInclude(stdout + stderr, "\u001b")
    const again = /toolscope run .*/.exec(stderr)![0].replace("ANSWER", "7")
    const answer = /`(toolscope sessions answer .*)`/.exec(stdout)![1]!
    const reply = wordsOf(again).at(-1)!.replace("--answer=", "")
    const answered = await inProcess(
      wordsOf(answer)
        .slice(1)
        .map((word) => word.replace("QUESTION=ANSWER", () => reply))
    )
    assert.strictEqual(answered.code, 0, answered.stderr)
    const ended = await paste(again)
    assert.strictEqual(ended.code, 0, ended.stderr)
  })

it("PowerShell gets its own quotes", () => {
  assert.strictEqual(
    shellLine(["--log", "C:\\logs\\a.db", "Ada's $trip", "a\u001b$"], "win32"),
    `--log C:\\logs\\a.db 'Ada''s $trip' "a$([char]27)$([char]36)"`
  )
})

it("`sessions list --limit` prints the line for the next page, with its filters", async () => {
  using files = folder()
  const log = ["--log", files.path("my log.db")]
  for (const [i, call] of ["plain", "fails", "plain", "plain", "fails", "plain"].entries()) {
    const plan = files.write("p.json", { toolscope: 1, plan: { call } })
    await inProcess(["run", plan, "--tools", fixture("asking.ts"), ...log, "--session", `s${i}`])
  }
  const namesIn = (text: string) => text.match(/^s\d/gm)
  const first = await inProcess(["sessions", "list", ...log, "--limit", "2", "--tool", "plain", "--since", "1 Hour"])
  assert.deepStrictEqual(namesIn(first.stdout), ["s5", "s3"])
  const second = await paste(/more sessions: (.*)/.exec(first.stdout)![1]!)
  assert.deepStrictEqual(namesIn(second.stdout), ["s2", "s0"])
  assert.notInclude(second.stdout, "more sessions")

  const json = async (...args: ReadonlyArray<string>) =>
    JSON.parse((await inProcess(["sessions", "list", ...log, "--json", ...args])).stdout)
  const last = await json("--after", (await json("--limit", "5")).next)
  assert.deepStrictEqual([last.sessions.map(({ id }: any) => id), last.next], [["s0"], undefined])
  for (const wrong of [
    ["--limit", "0"],
    ["--after", "s3"],
    ["--since", "7"],
    ["--before", "3600"],
    ["--before", "86400"]
  ])
    assert.strictEqual((await inProcess(["sessions", "list", ...log, ...wrong])).code, 2, wrong.join(" "))
})
