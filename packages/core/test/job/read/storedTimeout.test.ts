/**
 * A reader of the log has no tools, and must still name the limit that elapsed.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { play } from "../../inbox/support.ts"

for (const limit of ["timeout", "totalTimeout"])
  it.effect(`a stored report names the ${limit} of the tool`, () =>
    Effect.gen(function* () {
      const Slow = Tool.make("slow", { contract: Contract.readOnly, [limit]: 50, handler: () => Effect.never })
      const log = Log.memory()
      yield* play(log, Fanout.call(Slow, {}))
      const [call] = (yield* Session.runs(log, "s"))[0]!.report.calls
      assert.deepStrictEqual(
        [call!.error?.message, call!.stoppedBy?.reason],
        ["no answer within 50 ms", "no answer within 50 ms"]
      )
    })
  )
