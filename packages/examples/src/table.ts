/**
 * The tables that the demos print.
 */
import { styleText } from "node:util"

export type Style = Parameters<typeof styleText>[0]
export interface Cell {
  readonly text: string
  readonly style?: Style
}

export const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>): ReadonlyArray<string> => {
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]!.text.length)))
  const line = (cells: ReadonlyArray<Cell>) =>
    cells
      .map(({ style, text }, i) => {
        const padded = i === cells.length - 1 ? text : text.padEnd(widths[i]!)
        return style === undefined || text === "" ? padded : styleText(style, padded)
      })
      .join("  ")
  return [line(head.map((text) => ({ text, style: "dim" }))), ...rows.map(line)]
}
