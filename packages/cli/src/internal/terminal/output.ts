/**
 * Reserves standard output for the result. Whatever tools print with `console.log` goes to standard error. If the reader
 * of the output goes away, we stop writing, and the run continues.
 */
const chunkBytes = 64 * 1024

export interface Output {
  /** Waits until the text is written, or until nobody reads any more. */
  readonly write: (text: string) => Promise<void>
  /** Writes at once. Use this right before the process ends. */
  readonly writeSync: (text: string) => void
  /** Writes a line to standard error. */
  readonly error: (line: string) => void
  /** The error if standard output could not be written, unless its reader has just gone away. */
  readonly failure: () => string | undefined
  /** Undoes {@link make}: tools and other code can use standard output again. */
  readonly restore: () => void
}

/** Redirects everything that other code prints to standard error. */
export const make = (): Output => {
  const { stderr, stdout } = process
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is put back as it was, and called with its stream
  const own = stdout.write
  let gone = false
  let failure: string | undefined
  const onError = (error: NodeJS.ErrnoException) => {
    gone = true
    if (error.code !== "EPIPE" && error.code !== "ERR_STREAM_DESTROYED") failure ??= error.message
  }
  const ignore = () => {}
  stdout.on("error", onError)
  stderr.on("error", ignore)
  stdout.write = stderr.write.bind(stderr)
  const writeChunk = (chunk: Uint8Array): Promise<void> =>
    new Promise((resolve) => {
      own.call(stdout, chunk, undefined, (error?: Error | null) => {
        if (error) onError(error)
        resolve()
      })
    })
  return {
    write: async (text) => {
      const bytes = Buffer.from(text)
      for (let at = 0; at < bytes.length && !gone; at += chunkBytes) {
        await writeChunk(bytes.subarray(at, at + chunkBytes))
      }
    },
    writeSync: (text) => {
      if (!gone) own.call(stdout, Buffer.from(text), undefined, () => {})
    },
    error: (line) => void stderr.write(`${line}\n`),
    failure: () => failure,
    restore: () => {
      stdout.write = own
      // an error of a broken pipe may arrive late, and must not be thrown
      stdout.off("error", onError)
      stdout.on("error", ignore)
    }
  }
}
