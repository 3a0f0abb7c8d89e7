/**
 * After Ctrl-C the command still prints its report, so a booking that had succeeded remains, and the report says so.
 */
import { assert, it } from "@effect/vitest"
import { race } from "../../../core/test/hotel.ts"
import { fixture, reportOf, runPlan } from "../command.ts"

it("reports the booking that it keeps after SIGINT while a loser drains", async () => {
  let isSent = false
  const done = await runPlan(race, ["--json", "--tools", fixture("hotel.ts")], {
    onStderr: (text, kill) => {
      if (!isSent && text.includes("draining")) kill("SIGINT")
      isSent ||= text.includes("draining")
    }
  })
  const { calls, status } = reportOf(done)
  assert.include(done.stderr, "SIGINT")
  assert.deepStrictEqual([status, calls[0]!.effects.map(({ state }) => state)], ["succeeded", ["committed"]])
})
