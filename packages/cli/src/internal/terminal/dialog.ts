/**
 * The part of the screen where somebody answers questions. `readline` writes here, as if this were a terminal of its own. We
 * follow the few codes that it uses for a line, so that {@link Screen} can draw the line wherever it stands.
 */
import { Writable } from "node:stream"

/** A code, the end of a line, or text. */
const parts = /\u001b\[(\d*)(?:;\d*)?([A-Za-z])|\r?\n|\r|[^\u001b\r\n]+/g

export class Dialog extends Writable {
  readonly isTTY = true
  /** The lines that have ended. */
  lines: ReadonlyArray<string> = []
  /** The line in which somebody types. */
  line = ""
  /** The columns before the cursor. `undefined`: the cursor is at the end. */
  column: number | undefined

  constructor(onChange: () => void) {
    super({
      decodeStrings: false,
      write: (text: string | Buffer, _, done) => {
        for (const part of text.toString().matchAll(parts)) this.follow(part)
        onChange()
        done()
      }
    })
  }

  private follow([text, count = "", code]: RegExpMatchArray): void {
    const end = this.line.length
    switch (code) {
      case undefined:
        if (text.endsWith("\n")) {
          this.lines = [...this.lines, this.line]
          this.line = ""
        } else if (text !== "\r") this.line += text
        this.column = undefined
        return
      case "G":
      case "H":
        this.column = Number(count || 1) - 1
        return
      case "C":
        this.column = (this.column ?? end) + Number(count || 1)
        return
      case "D":
        this.column = Math.max(0, (this.column ?? end) - Number(count || 1))
        return
      case "J":
        // `readline` writes the whole line again
        this.line = ""
    }
  }
}
