import fs from "node:fs"
import { parseSync } from "rolldown/utils"

const countInFile = (file) => {
  const text = fs.readFileSync(file, "utf8")
  let code = ""
  let endOfLastComment = 0
  for (const { end, start } of parseSync(file, text).comments) {
    code += text.slice(endOfLastComment, start)
    endOfLastComment = end
  }
  code += text.slice(endOfLastComment)
  return code.split("\n").filter((line) => line.trim() !== "").length
}

/** Counts the lines of a package's source, without comments and blank lines. */
export const countCodeLines = (folder) =>
  fs.globSync(`${folder}/src/**/*.{ts,tsx}`).reduce((lines, file) => lines + countInFile(file), 0)
