/**
 * Draws the lower end of a terminal: a picture, and below it the questions that somebody answers.
 *
 * - Everything else that is printed goes above the picture.
 * - The picture is drawn over itself with one write, so it does not flicker.
 * - No line of ours is wider than the terminal, so we know how many lines to go up. If the terminal has become narrower since,
 *   it has wrapped some of them.
 */
import { Dialog } from "./dialog.ts"
import { heightOf, wrap } from "./text.ts"

/** Milliseconds between two pictures. */
const pace = 100

type Write = typeof process.stderr.write

export class Screen {
  /** Ask questions here. */
  readonly dialog = new Dialog(() => {
    this.drawSoon()
  })
  private readonly picture: (columns: number, rows: number) => ReadonlyArray<string>
  private readonly isAsking: () => boolean
  private readonly timer: NodeJS.Timeout
  private readonly restore: () => void
  private readonly print: (text: string) => void
  private isDrawn = false
  /** Our lines above the cursor. */
  private above: ReadonlyArray<string> = []
  /** Whether other text has not ended its line. */
  private isLineOpen = false
  private isDue = false
  private isClosed = false

  constructor(picture: Screen["picture"], isAsking: () => boolean) {
    this.picture = picture
    this.isAsking = isAsking
    const { stderr, stdout } = process
    // eslint-disable-next-line @typescript-eslint/unbound-method -- both are put back as they were
    const [err, out] = [stderr.write, stdout.write]
    this.print = (text) => void err.call(stderr, text)
    const others =
      (write: Write, stream: NodeJS.WriteStream): Write =>
      (...args: ReadonlyArray<unknown>) => {
        this.erase()
        const [text] = args as [string | Uint8Array]
        if (text.length > 0) this.isLineOpen = text.at(-1) !== "\n" && text.at(-1) !== 10
        this.drawSoon()
        return write.apply(stream, args as never)
      }
    stderr.write = others(err, stderr)
    stdout.write = others(out, stdout)
    this.restore = () => {
      stderr.write = err
      stdout.write = out
    }
    this.timer = setInterval(() => {
      this.draw()
    }, pace).unref()
  }

  /** Takes the picture away. The questions and their answers stay. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    clearInterval(this.timer)
    this.erase()
    const { line, lines } = this.dialog
    const texts = [...lines, ...(line === "" ? [] : [line])].map((line) => `${line}\n`)
    // the report begins on a line of its own
    this.print(`${this.isLineOpen ? "\n" : ""}${texts.join("")}`)
    this.restore()
  }

  private erase(): void {
    if (this.isDrawn) this.print(`${up(this.above)}\u001b[J`)
    this.isDrawn = false
    this.above = []
  }

  /** Several writes of the same moment are drawn once. */
  private drawSoon(): void {
    if (this.isDue) return
    this.isDue = true
    queueMicrotask(() => {
      this.isDue = false
      this.draw()
    })
  }

  private draw(): void {
    if (this.isClosed) return
    const [columns, rows] = [widthNow(), process.stderr.rows || 24]
    const past = this.past(columns, rows)
    const question = this.dialog.lines.flatMap((line) => wrap(line, columns - 1))
    // nothing may stand in the middle of a question
    const isWhole = question[0] === "" || (question.length === 0 && this.dialog.line === "")
    const lines = [...(isWhole ? this.picture(columns, rows - 2 - question.length) : []), ...question]
    const history = past.length === 0 ? "" : `\u001b[J${past.map((line) => `${line}\n`).join("")}`
    const start = this.isLineOpen ? "\n" : up(this.above)
    this.isLineOpen = false
    this.isDrawn = true
    this.above = lines
    const body = lines.map((line) => `${line}\u001b[K\n`).join("")
    // the terminal cuts wide characters off, because a line that wraps would be two lines to go up
    this.print(`${start}${history}\u001b[?7l${body}${this.typed(columns)}\u001b[?7h`)
  }

  /** Lines of questions that are answered, or do not fit. They are printed once, and then belong to the terminal. */
  private past(columns: number, rows: number): ReadonlyArray<string> {
    const { dialog } = this
    const { lines } = dialog
    // an empty line is above each question
    let end = this.isAsking() ? Math.max(0, lines.lastIndexOf("")) : lines.length
    let height = lines.slice(end).reduce((sum, line) => sum + wrap(line, columns - 1).length, 0)
    // some lines are for the picture and for the answer
    for (; height > Math.max(1, rows - 5); end++) height -= wrap(lines[end]!, columns - 1).length
    dialog.lines = lines.slice(end)
    return lines.slice(0, end)
  }

  /** The line in which somebody types, and the cursor. If it is too long, we show the part around the cursor. */
  private typed(columns: number): string {
    const { column, line } = this.dialog
    const at = column ?? line.length
    const from = Math.max(0, at - columns + 2)
    const cursor = column === undefined ? "" : `\r${at > from ? `\u001b[${at - from}C` : ""}`
    return `${line.slice(from)}\u001b[J${cursor}`
  }
}

/** Some terminals do not tell their size. */
const widthNow = (): number => process.stderr.columns || 80

const up = (lines: ReadonlyArray<string>): string => {
  const columns = widthNow()
  const height = lines.reduce((sum, line) => sum + heightOf(line, columns), 0)
  return height === 0 ? "\r" : `\u001b[${height}A\r`
}
