/**
 * Shortens the timeline of a failed run for its report. Pure.
 *
 * A payment is made twice, forty other calls follow, and then comes its refund. The reader needs the fault, that refund
 * and the end of the run, but not the calls between them.
 */

/** A timeline of up to this many lines is shown whole. */
const maxLines = 50

/** How many lines a longer one keeps of each part. */
const keptLines = { beforeFault: 10, afterFault: 20, ofSuspects: 30, atEnd: 10 }

/** Hints and lines both write the name of a tool between backticks. */
const listToolNames = (text: string): ReadonlyArray<string> => text.match(/`[^`]+`/g) ?? []

/** Keeps the lines around the first fault, those of the tools that a hint names, and the last ones. */
export const excerptTimeline = (
  lines: ReadonlyArray<string>,
  faultIndex: number,
  hints: ReadonlyArray<string>
): ReadonlyArray<string> => {
  if (lines.length <= maxLines) return lines
  const suspects = hints.flatMap(listToolNames)
  const suspectIndexes = lines
    .flatMap((line, index) => (suspects.some((name) => line.includes(name)) ? index : []))
    .slice(-keptLines.ofSuspects)
  const isKept = (index: number): boolean => {
    const isNearFault = index >= faultIndex - keptLines.beforeFault && index <= faultIndex + keptLines.afterFault
    return isNearFault || suspectIndexes.includes(index) || index >= lines.length - keptLines.atEnd
  }
  const excerpt: Array<string> = []
  let omittedCount = 0
  for (const [index, line] of lines.entries()) {
    if (!isKept(index)) {
      omittedCount++
      continue
    }
    if (omittedCount > 0) excerpt.push(`    … ${omittedCount} more`)
    omittedCount = 0
    excerpt.push(line)
  }
  return excerpt
}
