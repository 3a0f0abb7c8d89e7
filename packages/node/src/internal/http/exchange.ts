/**
 * Sends one request over a connection of its own, with Node's client. Unlike `fetch`, this client tells us whether there was a connection when
 * the request failed. Without a connection, nothing was sent, whatever the error is.
 *
 * We never reuse a connection. If the server closes an idle connection just as we send, we could not tell whether it received the request. The
 * promise settles only after the socket has closed.
 */
import * as http from "node:http"
import * as https from "node:https"
import type { Socket } from "node:net"
import type { Prepared } from "./prepare.ts"

export interface Answer {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  readonly body: Buffer
}

/** The connection failed. `connected` says if it existed by then. */
export class Broken {
  readonly connected: boolean
  readonly code: string
  readonly detail: string
  constructor(connected: boolean, error: unknown) {
    this.connected = connected
    const { code, errors, message } = error as NodeJS.ErrnoException & { readonly errors?: ReadonlyArray<Error> }
    this.code = code ?? "ERROR"
    // with several addresses, each has its own error and the message is empty
    this.detail = message === "" && errors?.[0] !== undefined ? errors[0].message : message
  }
}

/** A successful answer is larger than `maxBytes`. */
export class TooLarge {
  readonly status: number
  constructor(status: number) {
    this.status = status
  }
}

/** We closed the connection because of a stop. */
export class Cut {
  readonly connected: boolean
  constructor(connected: boolean) {
    this.connected = connected
  }
}

export interface Options {
  readonly agent: http.Agent | https.Agent | undefined
  readonly maxBytes: number
  /** Receives the function that closes the connection, before anything is sent. */
  readonly onCut: (cut: () => void) => void
}

export const isSuccess = (status: number): boolean => status >= 200 && status <= 299

/** Rejects with {@link Broken}, {@link TooLarge} or {@link Cut}. */
export const exchange = ({ body, headers, method, url }: Prepared, options: Options): Promise<Answer> =>
  new Promise((resolve, reject: (failure: Broken | TooLarge | Cut) => void) => {
    const secure = url.protocol === "https:"
    let connected = false
    let failure: Broken | TooLarge | Cut | undefined
    let answer: Answer | undefined
    let request: http.ClientRequest
    const fail = (why: Broken | TooLarge | Cut): void => {
      if (answer === undefined) failure ??= why
      request.destroy()
    }
    try {
      const { agent = false } = options
      request = (secure ? https : http).request(url, { method, headers, agent })
    } catch (error) {
      return reject(new Broken(false, error))
    }

    request.on("socket", (socket: Socket & { readonly secureConnecting?: boolean }) => {
      // an agent may supply an open connection; if it has already been closed, nothing was sent
      connected = !socket.destroyed && !socket.connecting && socket.secureConnecting !== true
      if (connected) return
      socket.once(secure ? "secureConnect" : "connect", () => {
        connected = true
      })
    })
    request.on("response", (response) => {
      const chunks: Array<Buffer> = []
      let size = 0
      const status = response.statusCode ?? 0
      response.on("data", (chunk: Buffer) => {
        size += chunk.length
        if (size <= options.maxBytes) return void chunks.push(chunk)
        // for an error answer, the status and a part of the body are enough
        if (!isSuccess(status)) answer ??= { status, headers: response.headers, body: Buffer.concat(chunks) }
        fail(new TooLarge(status))
      })
      response.on("error", (error) => {
        fail(new Broken(true, error))
      })
      response.on("end", () => {
        // a body that is shorter than announced is not complete
        if (failure === undefined && response.complete) {
          answer = { status, headers: response.headers, body: Buffer.concat(chunks) }
          // the server answered before it had read the whole request, and may never read the rest
          if (!request.writableFinished) request.destroy()
        }
      })
    })
    request.on("error", (error) => {
      fail(new Broken(connected, error))
    })
    request.on("close", () => {
      if (answer !== undefined) resolve(answer)
      else reject(failure ?? new Broken(connected, new Error("the connection was closed")))
    })
    options.onCut(() => {
      fail(new Cut(connected))
      // a request still queued in its HTTP agent will never be sent, but emits "close" only when its turn comes
      if (request.socket === null) reject(new Cut(false))
    })
    request.end(body)
  })
