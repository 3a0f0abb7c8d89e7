/**
 * Makes an exchange of each message that a client writes to a socket, and of the next bytes that it receives. That
 * covers `node:http` and the drivers of databases, without knowing their protocols.
 */
import { Socket } from "node:net"
import { intercept, subscribeToChannel, type Method, type Restore } from "../../sweep/watching.ts"
import { type Caller, currentCaller, mayBeDelayed } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { withholdInput, hasClosed, isInputWithheld } from "./withholdInput.ts"

/** The requests on these sockets are exchanges already, as calls of `fetch`. */
const undiciSockets = new WeakSet<Socket>()

/** Maps the stdin of a child process to its stdout, where the answers to its messages arrive. */
export const answerSockets: WeakMap<object, Socket> = new WeakMap()

const isClientSocket = (socket: Socket): boolean => {
  const isServerSide = Reflect.get(socket, "server") != null
  const isStandardStream = Object.hasOwn(socket, "fd")
  return socket.readable && !isServerSide && !isStandardStream && !undiciSockets.has(socket)
}

type Written = string | Buffer | ReadonlyArray<{ readonly chunk: string | Buffer }>

const readPrefix = (written: Written): string => {
  if (typeof written === "string") return written.slice(0, 200)
  return Buffer.isBuffer(written)
    ? written.toString("latin1", 0, 200)
    : written.map(({ chunk }) => readPrefix(chunk)).join("")
}

/** Shows no query string, text literal or unknown message, because those may hold a secret. */
const describeMessage = (written: Written): { readonly kind: "http" | "socket"; readonly target: string } => {
  const text = readPrefix(written)
  const http = /^[A-Z]+ \/[^\s?]*/.exec(text)?.[0]
  if (http !== undefined) return { kind: "http", target: http }
  const sql = /(?:select|insert|update|delete|begin|commit|rollback|savepoint)\b[\s\w,.*()=<>$+"-]{0,60}/i.exec(
    text
  )?.[0]
  return { kind: "socket", target: sql === undefined ? "a message" : `\`${sql.replace(/\s+/g, " ").trim()}\`` }
}

const holdForAnswer = ({ stage }: Caller, kind: "http" | "socket", answerSocket: Socket): void => {
  const { bytesRead } = answerSocket
  stage.clockHolds.add({ kind, hasEnded: () => answerSocket.bytesRead > bytesRead || hasClosed(answerSocket) })
}

const onWrite = (write: Method, socket: Socket, args: Array<any>): void => {
  const caller = currentCaller()
  const writeNow = (): void => void Reflect.apply(write, socket, args)
  if (caller === undefined) return writeNow()
  const answerSocket = answerSockets.get(socket) ?? (isClientSocket(socket) ? socket : undefined)
  // While an answer is being withheld, a further write continues the same message, and is no new exchange.
  if (answerSocket === undefined || isInputWithheld(answerSocket)) return writeNow()
  const { kind, target } = describeMessage(args[0])
  if (!mayBeDelayed(caller)) {
    holdForAnswer(caller, kind, answerSocket)
    return writeNow()
  }

  const exchange = new Exchange(caller, "request", target)
  const releaseAnswer = withholdInput(answerSocket)
  const receive = (): void => {
    const hasHungUp = hasClosed(answerSocket) && !answerSocket.destroyed
    releaseAnswer()
    // closing takes some turns of the event loop
    const willClose = hasHungUp && !answerSocket.allowHalfOpen && answerSocket.readableLength === 0
    if (willClose) answerSocket.once("close", caller.stage.clockHolds.add({ kind: "socket" }))
  }
  let isSent = false
  const send = (): void => {
    if (isSent) return
    isSent = true
    restoreDestroy()
    holdForAnswer(caller, kind, answerSocket)
    writeNow()
  }
  // without the sweep, the message would have left before the socket closes
  const restoreDestroy = intercept(socket, "destroy", (destroy, self, reasons) => {
    send()
    return Reflect.apply(destroy, self, reasons)
  })
  exchange.scheduleSend(() => {
    send()
    if (socket.destroyed) caller.stage.clockHolds.add({ kind: "abort" })
    exchange.waitInOrder(() => exchange.deliverAnswer(receive))
  })
}

export const watchSockets = (): ReadonlyArray<Restore> => [
  subscribeToChannel("undici:client:sendHeaders", ({ socket }) => undiciSockets.add(socket)),
  intercept(Socket.prototype, "_write", onWrite),
  intercept(Socket.prototype, "_writev", onWrite)
]
