/**
 * Approvals on the command line: effective values, edits, expiry and `--approve-first`.
 */
import { assert, it } from "@effect/vitest"
import { child, fixture, folder, reportOf, toolscope } from "../command.ts"

const plan = {
  toolscope: 1,
  plan: { all: [child("m", "mail"), child("r", "refund", { to: "a\u200bda", euros: 800 })] }
}

it("a person sees what an approval covers, and edits it, while the other writes wait", async () => {
  using files = folder()
  const log = ["--log", files.path("log.db")]
  const run = ["run", files.write("plan.json", plan), "--tools", fixture("refunds.ts"), "--session", "s", ...log]
  const first = await toolscope([...run, "--approve-first", "--approval-expires", "1h", "--json"])
  assert.deepStrictEqual(
    reportOf(first).calls.map(({ attempts }) => attempts),
    [0, 0]
  )
  assert.include(first.stderr, "--approval-expires 3600000ms --approve-first")

  const { stdout } = await toolscope(["sessions", "show", "s", ...log])
  assert.match(stdout, /s\.1\/r\?approval, until \d{4}[^]*"a\\u200bda"[^]*the tool will get: [^]*"notify": true/)

  const answer = (text: string) => toolscope(["sessions", "answer", "s", `s.1/r?approval=${text}`, ...log])
  assert.include((await answer('{"approved":true,"args":{"euros":80}}')).stderr, "/args: this field looks like an edit")
  assert.include((await answer('y {"euros":"80"}')).stderr, "/params/euros: Expected number")
  assert.strictEqual((await answer('y {"euros":80}')).code, 0)

  const again = await toolscope([...run, "--answer", 's.1/r?approval=y {"euros":80}', "--json"])
  assert.deepStrictEqual(reportOf(again).value, { m: "sent", r: { to: "a\u200bda", euros: 80, notify: true } })
})

it("an expiry that is no duration is refused", async () => {
  const { code, stderr } = await toolscope(["run", "-", "--approval-expires", "soon"])
  assert.strictEqual(code, 2)
  assert.match(stderr, /approval-expires.*soon.*a duration such as "10 minutes"/)
})
