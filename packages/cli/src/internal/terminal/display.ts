/**
 * Shows what happens during a run: as a tree that is drawn over itself if the terminal can do that, otherwise as lines. Lines
 * wait while somebody types an answer.
 */
import type { Journal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Running } from "../run/running.ts"
import { Lines } from "./progress.ts"
import { paintFor } from "./text.ts"
import type { Display } from "./displayTypes.ts"

export type { Display } from "./displayTypes.ts"

export const openDisplay = (
  { flags, forLines = (event) => event, output }: Running,
  isAsking: () => boolean
): Effect.Effect<Display, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.promise(async (): Promise<Display> => {
      if (flags.quiet) return { note: () => {}, recall: () => {}, close: () => {} }
      if (isScreen())
        return (await import("./runTree.ts")).open(paintFor(process.stderr), isAsking, flags.agent !== undefined)
      const lines = new Lines(Date.now())
      const next = (event: Journal.Event) => {
        const shown = forLines(event)
        return shown && lines.next(shown)
      }
      let held: Array<string> = []
      const print = () => {
        for (const line of held) output.error(line)
        held = []
      }
      return {
        note: (event) => {
          const line = next(event)
          if (line !== undefined) held.push(line)
          if (!isAsking()) print()
        },
        recall: (event) => void next(event),
        close: print
      }
    }),
    (display) =>
      Effect.sync(() => {
        display.close()
      })
  )

/** Whether the tree can be drawn over itself. */
const isScreen = (): boolean => process.stderr.isTTY && process.stderr.rows > 0 && process.env["TERM"] !== "dumb"

/** Shows a run of this process, which does not wait for the terminal. Returns an effect that waits until all events are shown. */
export const showRun = (
  journal: Journal.Journal,
  display: Display
): Effect.Effect<Effect.Effect<void>, never, Scope.Scope> =>
  Effect.gen(function* () {
    const events = yield* journal.observe({ capacity: 16_384 })
    const isShown = Latch.makeUnsafe()
    let behind = 0
    journal.listen(() => behind++)
    const note = (event: Journal.Event) =>
      Effect.sync(() => {
        display.note(event)
        if (--behind === 0) isShown.openUnsafe()
      })
    yield* Effect.forkScoped(Stream.runForEach(events, note), { startImmediately: true })
    return Effect.suspend(() => {
      if (behind > 0) isShown.closeUnsafe()
      else isShown.openUnsafe()
      // a reader that was too slow does not get all events
      return Effect.map(Effect.timeoutOption(isShown.await, "1 second"), () => {
        display.close()
      })
    })
  })
