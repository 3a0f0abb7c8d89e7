import { fileURLToPath } from "node:url"

export interface Ended {
  readonly code: unknown
  readonly stdout: string
}

let runs = 0

/** Runs the `main.ts` of a demo in this process, so that it uses virtual time. */
export const runDemo = async (demo: string, ...flags: ReadonlyArray<string>): Promise<Ended> => {
  const { argv, exitCode } = process
  const write: unknown = Reflect.get(process.stdout, "write")
  let stdout = ""
  process.argv = [...argv.slice(0, 2), ...flags]
  process.stdout.write = (chunk: string | Uint8Array) => {
    stdout += String(chunk)
    return true
  }
  try {
    // a new number makes Node run the module again
    runs++
    await import(`${fileURLToPath(new URL(`../src/${demo}/main.ts`, import.meta.url))}?${runs}`)
    return { code: process.exitCode, stdout }
  } finally {
    process.argv = argv
    process.exitCode = exitCode
    Reflect.set(process.stdout, "write", write)
  }
}
