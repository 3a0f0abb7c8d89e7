/**
 * The tree that a terminal shows during a run, and the questions below it.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Journal } from "@toolscope/core"
import { createInterface } from "node:readline"
import { PassThrough } from "node:stream"
import { setImmediate as turn } from "node:timers/promises"
import { Live } from "../src/internal/terminal/runTree.ts"
import { Screen } from "../src/internal/terminal/screen.ts"
import { screenOf } from "./screen.ts"

const common = { toolscope: 1, session: "s", run: "r", epoch: 1, seq: 0, time: 0 } as const
const opened = (calls: number) =>
  ({
    ...common,
    type: "fanout.opened",
    plan: { all: Array.from({ length: calls }, (_, i) => ({ id: `call${i}`, call: "search", params: {} })) },
    contracts: { search: { effect: "none", asserted: "operator" } },
    limits: { drain: 0, undo: 0, concurrency: 8, timeout: 0 }
  }) satisfies Journal.Event
const attempt = { ...common, call: "/call7", attempt: 1 } as const

describe("the tree", () => {
  const live = () => new Live((_, text) => text)

  it("shows calls that run if not all fit, and no control characters", () => {
    const tree = live()
    tree.note(opened(50))
    tree.note({ ...attempt, type: "attempt.started", key: "k", time: Date.now() })
    const message = `\u001b[31m${"long ".repeat(50)}`
    tree.note({ ...attempt, type: "attempt.progress", done: 3, total: 9, message })
    const lines = tree.picture(80, 22)
    assert.deepStrictEqual(
      lines.map((line) => line.slice(0, 45).replace(/\d\.\d s/, "0.0 s")),
      ["▸   call7   0.0 s  3 of 9 \\u001b[31mlong long", "  0 of 50 calls have ended"]
    )
    for (const line of lines) assert.isBelow(line.length, 80)
  })

  it("says why a call tries again", () => {
    const tree = live()
    tree.note(opened(8))
    tree.note({ ...attempt, type: "attempt.started", key: "k" })
    tree.note({ ...attempt, type: "attempt.ended", result: "timeout", error: "no answer after 2 seconds" })
    assert.include(tree.picture(100, 22).at(-1), "attempt 1 timed out, waits to retry: no answer after 2 seconds")
  })
})

describe("a line of the tree", () => {
  const of = { ...common, call: "/call0" } as const
  /** The line of the only call after these events. */
  const after = (...events: ReadonlyArray<Journal.Event>) => {
    const tree = new Live((_, text) => text)
    for (const event of [opened(1), { ...of, attempt: 1, type: "attempt.started", key: "k" } as const, ...events])
      tree.note(event)
    return tree.picture(80, 22)[1]!.replace(/ +\d+\.\d s/, "")
  }
  const answered = { ...of, attempt: 1, type: "attempt.ended", result: "success" } as const
  const settled = { ...of, type: "call.settled", outcome: "Succeeded", verdict: "succeeded" } as const

  it("does not say that a call tries again if it has answered, and waits for others", () => {
    assert.strictEqual(after(answered), "✓   call0  answered")
  })

  it("keeps saying that a call was undone, could not be undone, or was left behind", () => {
    const undone = { ...of, type: "effect.compensated", key: "k" } as const
    assert.strictEqual(after(answered, undone), "✓   call0  undone")
    assert.strictEqual(after(answered, undone, settled), "✓   call0  succeeded, undone")
    const kept = { ...of, type: "effect.compensationFailed", key: "k", error: "no answer" } as const
    assert.strictEqual(after(answered, kept, settled), "!   call0  succeeded, could not be undone: no answer")
    const left = { ...of, attempt: 1, type: "attempt.leftBehind" } as const
    assert.strictEqual(after(left, { ...settled, outcome: "Cancelled" }), "!   call0  cancelled, left behind")
  })

  it("keeps saying that an undo failed, even if the next undo of the call succeeds", () => {
    const kept = { ...of, type: "effect.compensationFailed", key: "k#1", error: "closed" } as const
    const next = (["effect.compensating", "effect.compensated"] as const).map((type) => ({ ...of, type, key: "k#0" }))
    assert.strictEqual(after(answered, kept, ...next, settled), "!   call0  succeeded, could not be undone: closed")
  })

  it("keeps saying that a call has to stop, even if it still reports progress", () => {
    const stop = { ...of, type: "stop.requested", source: "policy", reason: "not needed" } as const
    assert.strictEqual(
      after(stop, { ...of, attempt: 1, type: "attempt.progress", done: 4 }),
      "◂   call0  stops: not needed"
    )
  })

  it("runs again after an answer", () => {
    const question = { ...of, attempt: 1, question: "q" } as const
    const asked = { ...question, type: "question.asked", kind: "question", prompt: "Sure?", schema: {} } as const
    assert.strictEqual(after(asked), "?   call0  asks: Sure?")
    assert.strictEqual(after(asked, { ...question, type: "question.answered", reply: "answer" }), "▸   call0  runs")
  })

  it("shows each decision with its own sign, because an advisory part without a value has not failed", () => {
    const signs = ["succeeded", "some", "none", "failed", "stopped", "suspended"].map((decision) => {
      const tree = new Live((_, text) => text)
      tree.note(opened(1))
      tree.note({ ...common, type: "policy.decided", node: "/plan", policy: "all", decision, decidedBy: [] })
      return tree.picture(80, 22)[0]![0]
    })
    assert.deepStrictEqual(signs, ["✓", "✓", "-", "✗", "■", "…"])
  })
})

describe("the screen", () => {
  /** Each text is one write to the terminal. */
  const open = (lines: ReadonlyArray<string>, isAsking = () => true) => {
    const { stderr } = process
    // eslint-disable-next-line @typescript-eslint/unbound-method -- it is put back as it was
    const { columns, rows, write } = stderr
    const writes: Array<string> = []
    Object.assign(stderr, {
      columns: 40,
      rows: 12,
      write: (text: string) => writes.push(text.replaceAll("\n", "\r\n"))
    })
    const screen = new Screen(() => lines, isAsking)
    return {
      screen,
      writes,
      shows: () => screenOf(writes.join(""), 40, 12),
      [Symbol.dispose]: () => {
        screen.close()
        Object.assign(stderr, { columns, rows, write })
      }
    }
  }
  const question = "\n? Which room?\n  answer with a number\n"

  it("prints what others write above the picture, and takes the picture away at the end", async () => {
    using it = open(["a runs", "b runs"])
    process.stderr.write("a tool prints this\n")
    await turn()
    assert.strictEqual(it.shows(), "a tool prints this\na runs\nb runs\n")
    process.stderr.write("half")
    await turn()
    assert.strictEqual(it.shows(), "a tool prints this\nhalf\na runs\nb runs\n")
    process.stderr.write("half again")
    it.screen.close()
    process.stderr.write("the report")
    assert.strictEqual(it.shows(), "a tool prints this\nhalf\nhalf again\nthe report")
  })

  it("keeps the line that somebody types below the picture, with its cursor, and draws it with one write", async () => {
    using it = open(["a runs"])
    const { dialog } = it.screen
    const input = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => input })
    const typed: Array<string> = []
    const reader = createInterface({ input, output: dialog, terminal: true, prompt: "> " })
    reader.on("line", (line) => typed.push(line))
    dialog.write(question)
    reader.prompt()
    const type = async (keys: string) => {
      const before = it.writes.length
      input.write(keys)
      await turn()
      await turn()
      assert.isAbove(it.writes.length, before)
      for (const picture of it.writes.slice(before)) assert.match(picture, /^\u001b\[\d+A\r[^]*a runs[^]*\u001b\[\?7h$/)
    }
    await turn()
    assert.strictEqual(it.shows(), "a runs\n\n? Which room?\n  answer with a number\n>")
    await type("1034")
    // left, backspace, and a digit in the middle
    await type("\u001b[D")
    await type("\u007f")
    await type("0")
    process.stderr.write("a tool prints this\n")
    await turn()
    assert.strictEqual(it.shows(), "a tool prints this\na runs\n\n? Which room?\n  answer with a number\n> 1004")
    assert.isTrue(it.writes.at(-1)!.endsWith("\r\u001b[5C\u001b[?7h"), "the cursor is after 100")
    await type(`\u0005${"9".repeat(50)}`)
    assert.match(it.shows(), /\n9{38}$/)
    await type("\r")
    assert.deepStrictEqual(typed, [`1004${"9".repeat(50)}`])
    reader.close()
  })

  it("keeps all that others write while somebody is asked, however they write it", async () => {
    using it = open(["a runs"])
    it.screen.dialog.write(`${question}> 7`)
    await turn()
    for (const part of ["one", ", two", " and ", "three"]) process.stderr.write(part)
    await turn()
    assert.strictEqual(it.shows(), "one, two and three\na runs\n\n? Which room?\n  answer with a number\n> 7")
  })

  it("takes all of the old picture away if the terminal has become narrower", async () => {
    using it = open(["a runs, and waits for a page", "b runs", "\u001b[32mc has read all of its pages\u001b[0m"])
    process.stderr.write("a tool prints this\n")
    await turn()
    process.stderr.columns = 20
    it.writes.push("\u001b[8;12;20t")
    process.stderr.write("and this\n")
    assert.strictEqual(it.shows(), "a tool prints this\nand this\n")
  })

  it("leaves answered questions above the picture", async () => {
    let isAsking = true
    using it = open(["a runs"], () => isAsking)
    it.screen.dialog.write(`${question}> 7\n`)
    it.screen.dialog.write("\n? Sure?\n> ")
    await turn()
    assert.strictEqual(it.shows(), "\n? Which room?\n  answer with a number\n> 7\na runs\n\n? Sure?\n>")
    isAsking = false
    it.screen.dialog.write("y\n")
    await turn()
    assert.strictEqual(it.shows(), "\n? Which room?\n  answer with a number\n> 7\n\n? Sure?\n> y\na runs\n")
  })

  it("breaks long questions so that nothing is cut off, and shows no picture between their lines", async () => {
    using it = open(["a runs"])
    const words = Array.from({ length: 60 }, (_, i) => `word${i}`)
    it.screen.dialog.write(`\n? ${words.join(" ")}\n> `)
    await turn()
    const written = it.writes.join("")
    for (const word of words) assert.include(written, word)
    assert.notInclude(it.shows(), "a runs")
    assert.isTrue(it.shows().replaceAll("\n", "").endsWith("word59>"))
  })
})
