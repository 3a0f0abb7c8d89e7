/**
 * Draws some lines over those that it drew before. Without a terminal, draw only once.
 */
import { clearScreenDown, moveCursor } from "node:readline"
import type { WriteStream } from "node:tty"
import { stripVTControlCharacters } from "node:util"

export class Screen {
  private readonly out: WriteStream
  private height = 0

  constructor(out: WriteStream) {
    this.out = out
  }

  get isLive(): boolean {
    return this.out.isTTY
  }

  draw(lines: ReadonlyArray<string>): void {
    const { out } = this
    if (this.isLive) {
      moveCursor(out, 0, -this.height)
      clearScreenDown(out)
    }
    out.write(lines.map((line) => `${line}\n`).join(""))
    const rowsOf = (line: string): number => Math.ceil(stripVTControlCharacters(line).length / (out.columns || 80)) || 1
    this.height = lines.reduce((sum, line) => sum + rowsOf(line), 0)
  }
}
