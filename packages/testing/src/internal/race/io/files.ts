/**
 * Turns each file operation into an `Exchange`, whose start and result the sweep can delay.
 * `writeFile` can also pause after it has emptied its file, so that a reader finds the file empty.
 */
import { isFunction, isNumber, isString } from "effect/Predicate"
import callbackFiles from "node:fs"
import files, { type FileHandle } from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"
import { basename } from "node:path"
import { callbackify } from "node:util"
import { intercept, type Method, type Restore } from "../../sweep/watching.ts"
import { type Caller, callerStorage, currentCaller, mayBeDelayed } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { holdClockOnBunOrDeno } from "./otherRuntimes.ts"

const pathMethods =
  "access appendFile copyFile cp link lstat mkdir mkdtemp readdir readFile rename rm rmdir stat symlink truncate unlink".split(
    " "
  )
const handleMethods = "appendFile read readFile sync truncate write writeFile".split(" ")

const runAsExchange = <A>(name: string, path: unknown, perform: (exchange?: Exchange) => Promise<A>): Promise<A> => {
  const caller = currentCaller()
  // Node reads modules by their URLs, and only in the first run. Skip those reads, so that all runs have the same operations.
  const isModule = path instanceof URL && /\.[cm]?[jt]s$/.test(path.pathname)
  if (caller === undefined || !mayBeDelayed(caller) || isModule) return perform()
  const file = isString(path) || path instanceof URL ? basename(String(path)) : ""
  const exchange = new Exchange(caller, "file operation", `${name}(${file})`)
  return exchange.sendAndReceive(() => callerStorage.run({ ...caller, isInsideExchange: true }, perform, exchange))
}

const onOpen = (open: Method, self: unknown, args: Array<any>): Promise<FileHandle> =>
  runAsExchange("open", args[0], async (exchange) => {
    const handle: FileHandle = await holdClockOnBunOrDeno(Reflect.apply(open, self, args))
    for (const name of exchange === undefined ? [] : handleMethods)
      intercept(handle, name, (method, _, rest) =>
        runAsExchange(name, args[0], () => holdClockOnBunOrDeno(Reflect.apply(method, handle, rest)))
      )
    return handle
  })

const onWriteFile = (writeFile: Method, self: unknown, args: Array<any>): Promise<void> =>
  runAsExchange("writeFile", args[0], async (exchange) => {
    const [path, data, options] = args
    const flag: unknown = options?.flag ?? "w"
    const opensFile = (isString(path) || path instanceof URL) && options?.signal?.aborted !== true
    const truncatesFile = opensFile && isString(flag) && flag.startsWith("w")
    const pauseBeforeFilling = truncatesFile ? exchange?.pauseBeforeFilling() : undefined
    if (pauseBeforeFilling === undefined) return holdClockOnBunOrDeno(Reflect.apply(writeFile, self, args))
    const handle = await files.open(path, flag as string, options?.mode)
    try {
      await pauseBeforeFilling()
      await holdClockOnBunOrDeno(handle.writeFile(data, options))
    } finally {
      await holdClockOnBunOrDeno(handle.close())
    }
  })

/** Node empties and fills the file in one job, which cannot pause. So use the promised function, which can. */
const onWriteFileWithCallback = (writeFile: Method, self: unknown, args: Array<any>): void => {
  const caller = currentCaller()
  const canPause = caller !== undefined && mayBeDelayed(caller) && !isNumber(args[0]) && isFunction(args.at(-1))
  Reflect.apply(canPause ? callbackify(files.writeFile) : writeFile, self, args)
}

export const watchFiles = (): ReadonlyArray<Restore> => {
  const restores = [
    ...pathMethods.map((name) =>
      intercept(files, name, (method, self, args) =>
        runAsExchange(name, args[0], () => holdClockOnBunOrDeno(Reflect.apply(method, self, args)))
      )
    ),
    intercept(files, "open", onOpen),
    intercept(files, "writeFile", onWriteFile),
    intercept(callbackFiles, "writeFile", onWriteFileWithCallback)
  ]
  syncBuiltinESMExports()
  return [...restores, syncBuiltinESMExports]
}

/**
 * Delays the callback of one system call of `node:fs`. Libraries, Effect's `FileSystem` among them, keep their own references to those
 * functions, so only the request can be wrapped. Node sets its `oncomplete` just after creating it, or the `ondone` of a job
 * that reads or writes a whole file.
 */
export const watchFileCallback = (caller: Caller, request: object): void => {
  const exchange = new Exchange(caller, "file operation", "a file operation")
  const readyInOrder = new Promise<void>((resume) => exchange.waitInOrder(resume))
  let callback: Method
  const complete = (...results: Array<unknown>): void => {
    // Node reuses one array for the results of every `stat`
    const args = results.map((result) =>
      result instanceof Float64Array || result instanceof BigInt64Array ? result.slice() : result
    )
    void readyInOrder.then(() =>
      exchange.deliverAnswer(() => process.nextTick(() => Reflect.apply(callback, request, args)))
    )
  }
  for (const key of ["oncomplete", "ondone"])
    Reflect.defineProperty(request, key, { get: () => complete, set: (given: Method) => (callback = given) })
}
