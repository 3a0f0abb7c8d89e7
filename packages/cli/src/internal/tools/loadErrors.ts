/**
 * Explains why a module cannot be imported. Never quotes its source, which may hold a key.
 */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import * as Result from "effect/Result"
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { fileURLToPath, pathToFileURL } from "node:url"
import { describe } from "../describe.ts"

interface Place {
  readonly file: string
  readonly line: string
}

/** Node puts the place of a syntax error on a line above the error, as `FILE:LINE`. */
const findPlace = (printedError: string): Place | undefined => {
  const [, location, line] = /^((?:file:\/\/|\/|[A-Z]:\\).*):(\d+)\r?$/m.exec(printedError) ?? []
  if (location === undefined || line === undefined) return undefined
  return { file: location.startsWith("file:") ? fileURLToPath(location) : location, line }
}

const maxParseMillis = 10_000

/**
 * Node shows the place of a syntax error in an ES module only if nobody catches the error. So import the module in a
 * new process. That process parses all imports first, and then exits before any of them runs.
 */
const parseInNewProcess = (file: string): string => {
  const program = `import "data:text/javascript,process.exit()"; import ${JSON.stringify(pathToFileURL(file).href)}`
  const { error, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
    timeout: maxParseMillis
  })
  return error === undefined ? stderr : ""
}

const hasOtherEncoding = (file: string): boolean => {
  const decoded = Result.try(() => TextFile.decode(readFileSync(file).subarray(0, 4), { isPartial: true }))
  return Result.isFailure(decoded) && decoded.failure instanceof SyntaxError
}

/** `error` is the rejection of `import(file)`. A syntax error may lie in any file that this one imports. */
export const describeLoadError = (file: string, error: unknown): string => {
  if (!(error instanceof SyntaxError)) return describe(error)
  const place = findPlace(error.stack ?? "") ?? findPlace(parseInNewProcess(file))
  const faultyFile = place?.file ?? file
  if (hasOtherEncoding(faultyFile)) return `${faultyFile} is not UTF-8: save it as UTF-8`
  return place === undefined ? describe(error) : `${place.file}:${place.line}: ${describe(error)}`
}
