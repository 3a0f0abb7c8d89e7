/**
 * Makes an exchange of each message that a client writes to a socket, and of the next bytes that it receives. That covers `node:http` and
 * the drivers of databases, without knowing their protocols.
 */
import { Socket } from "node:net"
import { intercept, listen, type Method, type Restore } from "../../sweep/watching.ts"
import { type Caller, currentCaller, isRacing } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { closeGate, hasClosed, isGated } from "./gate.ts"

/** The requests on these sockets are exchanges already, as calls of `fetch`. */
const ofUndici = new WeakSet<Socket>()

/** For the input of a child process, its output. */
export const answerSockets: WeakMap<object, Socket> = new WeakMap()

const isClient = (socket: Socket): boolean => {
  const isServed = Reflect.get(socket, "server") != null
  const isStandardStream = Object.hasOwn(socket, "fd")
  return socket.readable && !isServed && !isStandardStream && !ofUndici.has(socket)
}

type Written = string | Buffer | ReadonlyArray<{ readonly chunk: string | Buffer }>

const beginningOf = (written: Written): string => {
  if (typeof written === "string") return written.slice(0, 200)
  return Buffer.isBuffer(written)
    ? written.toString("latin1", 0, 200)
    : written.map(({ chunk }) => beginningOf(chunk)).join("")
}

/** Shows no query string, text literal or unknown message, because those may hold a secret. */
const describe = (written: Written): { readonly kind: "http" | "socket"; readonly target: string } => {
  const text = beginningOf(written)
  const http = /^[A-Z]+ \/[^\s?]*/.exec(text)?.[0]
  if (http !== undefined) return { kind: "http", target: http }
  const sql = /(?:select|insert|update|delete|begin|commit|rollback|savepoint)\b[\s\w,.*()=<>$+"-]{0,60}/i.exec(
    text
  )?.[0]
  return { kind: "socket", target: sql === undefined ? "a message" : `\`${sql.replace(/\s+/g, " ").trim()}\`` }
}

const holdForAnswer = ({ stage }: Caller, kind: "http" | "socket", answers: Socket): void => {
  const { bytesRead } = answers
  stage.holds.add({ kind, hasEnded: () => answers.bytesRead > bytesRead || hasClosed(answers) })
}

const onWrite = (write: Method, socket: Socket, args: Array<any>): void => {
  const caller = currentCaller()
  const writeNow = (): void => void Reflect.apply(write, socket, args)
  if (caller === undefined) return writeNow()
  const answers = answerSockets.get(socket) ?? (isClient(socket) ? socket : undefined)
  // a write behind a closed gate continues the message before it
  if (answers === undefined || isGated(answers)) return writeNow()
  const { kind, target } = describe(args[0])
  if (!isRacing(caller)) {
    holdForAnswer(caller, kind, answers)
    return writeNow()
  }

  const exchange = new Exchange(caller, "request", target)
  const openGate = closeGate(answers)
  const receive = (): void => {
    const hasHungUp = hasClosed(answers) && !answers.destroyed
    openGate()
    // closing takes some turns of the event loop
    const willClose = hasHungUp && !answers.allowHalfOpen && answers.readableLength === 0
    if (willClose) answers.once("close", caller.stage.holds.add({ kind: "socket" }))
  }
  let isSent = false
  const send = (): void => {
    if (isSent) return
    isSent = true
    restoreDestroy()
    holdForAnswer(caller, kind, answers)
    writeNow()
  }
  // without the sweep, the message would have left before the socket closes
  const restoreDestroy = intercept(socket, "destroy", (destroy, self, reasons) => {
    send()
    return Reflect.apply(destroy, self, reasons)
  })
  exchange.depart(() => {
    send()
    if (socket.destroyed) caller.stage.holds.add({ kind: "abort" })
    exchange.takeTurn(() => exchange.answer(receive))
  })
}

export const watchSockets = (): ReadonlyArray<Restore> => [
  listen("undici:client:sendHeaders", ({ socket }) => ofUndici.add(socket)),
  intercept(Socket.prototype, "_write", onWrite),
  intercept(Socket.prototype, "_writev", onWrite)
]
