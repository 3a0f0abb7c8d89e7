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
        const reader = yield* open(input, isHidden ? nowhere() : output)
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

/** All layers on one input share a reader and a queue, so that each line answers exactly one question. */
interface Pipe {
  /** Outlives the reader: the next layer gets the lines that nobody has used. */
  readonly queue: Queue.Queue<string, Cause.Done>
  readonly layers: Set<object>
  close: () => void
}

const pipes = new WeakMap<Readable, Pipe>()

/** Reads the input into the queue. Returns a function that stops reading, and leaves the queue open. */
const readInto = (queue: Pipe["queue"], input: Readable): (() => void) => {
  const end = () => void Queue.endUnsafe(queue)
  // `readline` would wait forever on an input that has already ended
  if (input.readableEnded) end()
  const reader = createInterface({ input, terminal: false })
  reader.on("line", (text) => void Queue.offerUnsafe(queue, text)).on("close", end)
  return () => {
    reader.off("close", end).close()
  }
}

const ofPipe = (input: Readable, output: Writable): Effect.Effect<Lines, never, Scope.Scope> =>
  Effect.gen(function* () {
    const fresh: Pipe = { queue: yield* Queue.unbounded<string, Cause.Done>(), layers: new Set(), close: () => {} }
    const pipe = pipes.get(input) ?? fresh
    pipes.set(input, pipe)
    const lines: Lines = {
      next: (_, prompt) =>
        Effect.gen(function* () {
          if (pipe.layers.size === 0) pipe.close = readInto(pipe.queue, input)
          pipe.layers.add(lines)
          output.write(prompt())
          const found = yield* Effect.option(Queue.take(pipe.queue))
          output.write("\n")
          return found
        })
    }
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        if (pipe.layers.delete(lines) && pipe.layers.size === 0) pipe.close()
      })
    )
    return lines
  })

const open = (input: Readable, output: Writable): Effect.Effect<Interface, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => createInterface({ input, output, terminal: true, historySize: 0, prompt: "" })),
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
