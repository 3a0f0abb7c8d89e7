/**
 * Collects the output of a command as plain text, and reports it as progress.
 */
import type { Tool } from "@toolscope/core"
import { HeadAndTailBuffer, shortenBinaryData } from "@toolscope/core/internal/shared/tools"
import { ByteCensus } from "./binary.ts"
import { Decoder } from "./decoder.ts"
import type { OnBytes } from "./pipes.ts"

export interface Output {
  readonly output: string
  readonly truncated: boolean
  readonly binaryBytes?: number
}

const firstCharacters = 100_000
const lastCharacters = 400_000

export class Reader {
  private readonly window = new HeadAndTailBuffer(firstCharacters, lastCharacters)
  private readonly decoders: Array<Decoder> = []
  private readonly census = new ByteCensus()
  private readonly progress: Tool.PromiseContext["progress"]
  private wasLastChunkBinary = false
  heardAt = 0

  constructor(progress: Tool.PromiseContext["progress"]) {
    this.progress = progress
  }

  /** Each pipe needs its own decoder, because a chunk may end inside a character. `onBytes` gets the same chunks. */
  listenToPipe(onBytes?: OnBytes): OnBytes {
    const decoder = new Decoder()
    this.decoders.push(decoder)
    return (chunk) => {
      onBytes?.(chunk)
      const text = decoder.write(chunk)
      this.census.add(chunk, text)
      this.add(text, this.census.isBinary && new ByteCensus().add(chunk, text).isBinary)
    }
  }

  finish(): Output {
    for (const decoder of this.decoders) this.add(decoder.end(), false)
    const { isCut, text } = this.window.read()
    return { output: text, truncated: isCut, ...(this.census.isBinary && { binaryBytes: this.census.bytes }) }
  }

  private add(text: string, isBinary: boolean): void {
    this.heardAt = performance.now()
    if (text === "") return
    this.window.add(text)
    // A model reads the progress of a slow or stopped command. So report binary data by one note, and not by one for each chunk.
    const shortenChunk = (): string => shortenBinaryData(text, { isContinued: this.wasLastChunkBinary })
    this.progress({ output: isBinary ? shortenChunk() : text })
    this.wasLastChunkBinary = isBinary
  }
}
