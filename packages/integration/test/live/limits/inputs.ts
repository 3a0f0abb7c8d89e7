/** Makes large inputs without filling the heap of the process that they are meant to test. */
export const nested = (levels: number): string => "[".repeat(levels) + "]".repeat(levels)

/** A list that counts as more than so many values. */
export const emptyObjects = (values: number): string => `[${"{},".repeat(values / 2)}{}]`

export const megabyte: Buffer = Buffer.alloc(1_000_000, "QUJD")

export const megabytes = (count: number): ReadonlyArray<Buffer> => Array<Buffer>(count).fill(megabyte)

export const postJson = (url: string, chunks: ReadonlyArray<Buffer | string>, headers: object = {}): Request =>
  new Request(url, {
    method: "POST",
    headers: { "content-type": "application/json", accept: "application/json, text/event-stream", ...headers },
    body: ReadableStream.from(chunks.map((chunk) => (typeof chunk === "string" ? Buffer.from(chunk) : chunk))),
    duplex: "half"
  })

/** The text of a response, or a complaint without any number if it has another status. */
export const readWithStatus = async (status: number, response: Response | Promise<Response>): Promise<string> => {
  const received = await response
  const text = await received.text()
  return received.status === status ? text : `another status: ${text.replaceAll(/\d/g, "").slice(0, 200)}`
}

/** For each row of the table, returns the refusal of each of its limits. */
export type Trials = Readonly<Record<string, ReadonlyArray<() => Promise<string>>>>
