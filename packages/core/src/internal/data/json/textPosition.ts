/** Names a position in a text as editors do. A line may end with LF, CRLF or CR. */
export const describeTextPosition = (text: string, offset: number): string => {
  const lineEnd = /\r\n?|\n/g
  let line = 1
  let lineStart = 0
  while (lineEnd.test(text) && lineEnd.lastIndex <= offset) {
    line++
    lineStart = lineEnd.lastIndex
  }
  return `line ${line}, column ${offset - lineStart + 1}`
}
