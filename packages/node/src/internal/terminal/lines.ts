/**
 * Reads the lines that a person types. Only this file uses Node's `readline`.
 *
 * On a terminal, each line has its own `readline` interface. If its question is withdrawn, the half-typed text disappears with it. Input of the
 * first moment is dropped, because nobody can have read the question yet. From a pipe, every line counts.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import { createInterface, type Interface } from "node:readline"
import { type Readable, Writable } from "node:stream"

/** Milliseconds for which input is dropped. Longer after a question was withdrawn, because the person may still be typing. */
const settling = { usual: 50, afterChange: 500 }

export interface Lines {
  /** Reads the next line. Returns `None` at the end of the input. On a terminal, Ctrl-D ends only this line. */
  readonly next: (hasChanged: boolean, prompt: () => string, isHidden: boolean) => Effect.Effect<Option.Option<string>>
}

const isTty = (stream: object): boolean => (stream as { readonly isTTY?: boolean }).isTTY === true

export const make = (input: Readable, output: Writable): Effect.Effect<Lines, never, Scope.Scope> =>
  isTty(input) && isTty(output) ? Effect.succeed(ofTerminal(input, output)) : ofPipe(input, output)

const ofTerminal = (input: Readable, output: Writable): Lines => ({
  next: (hasChanged, prompt, isHidden) =>
    Effect.scoped(
      Effect.gen(function* () {
        const reader = yield* open(input, isHidden ? nowhere() : output, true)
        const ended = { already: false }
        reader.once("close", () => {
          ended.already = true
        })
        // in raw mode Ctrl-C arrives as a character
        reader.on("SIGINT", () => {
          process.kill(process.pid, "SIGINT")
        })
        yield* Effect.sleep(hasChanged ? settling.afterChange : settling.usual)
        if (ended.already) return Option.none()
        reader.write(null, { ctrl: true, name: "u" })
        if (!isHidden) {
          reader.setPrompt(prompt())
          reader.prompt()
          return yield* line(reader)
        }
        output.write(prompt())
        return yield* Effect.tap(line(reader), () => Effect.sync(() => output.write("\n")))
      })
    )
})

/** Swallows the echo of hidden input. */
const nowhere = (): Writable =>
  new Writable({
    write: (_chunk, _encoding, done) => {
      done()
    }
  })

/** Lines that an earlier layer has read from an input, but has not used. */
const unused = new WeakMap<Readable, ReadonlyArray<string>>()

const ofPipe = (input: Readable, output: Writable): Effect.Effect<Lines, never, Scope.Scope> =>
  Effect.gen(function* () {
    const queue = yield* Queue.unbounded<string, Cause.Done>()
    const scope = yield* Effect.scope
    let isOpen = false
    return {
      next: (_, prompt) =>
        Effect.gen(function* () {
          if (!isOpen) {
            isOpen = true
            Queue.offerAllUnsafe(queue, unused.get(input) ?? [])
            unused.delete(input)
            // `readline` would wait for ever for an input that has already ended
            if (input.readableEnded) Queue.endUnsafe(queue)
            const keep = Effect.map(Queue.clear(queue), (rest) => unused.set(input, rest))
            yield* Scope.addFinalizer(scope, Effect.ignore(keep))
            const reader = yield* Effect.provideService(open(input, output, false), Scope.Scope, scope)
            reader.on("line", (text) => void Queue.offerUnsafe(queue, text))
            reader.on("close", () => void Queue.endUnsafe(queue))
          }
          output.write(prompt())
          const found = yield* Effect.option(Queue.take(queue))
          output.write("\n")
          return found
        })
    }
  })

const open = (input: Readable, output: Writable, terminal: boolean): Effect.Effect<Interface, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => createInterface({ input, output, terminal, historySize: 0, prompt: "" })),
    (reader) =>
      Effect.sync(() => {
        reader.close()
      })
  )

const line = (reader: Interface): Effect.Effect<Option.Option<string>> =>
  Effect.callback((resume) => {
    const onLine = (text: string) => {
      resume(Effect.succeed(Option.some(text)))
    }
    const onClose = () => {
      resume(Effect.succeed(Option.none()))
    }
    reader.once("line", onLine).once("close", onClose)
    return Effect.sync(() => {
      reader.off("line", onLine).off("close", onClose)
    })
  })
