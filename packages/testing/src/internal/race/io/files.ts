/**
 * Makes an exchange of each file operation. `writeFile` also has an inside: a reader can find its file empty.
 */
import { isString } from "effect/Predicate"
import files, { type FileHandle } from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"
import { basename } from "node:path"
import { intercept, type Method, type Restore } from "../../sweep/watching.ts"
import { type Caller, callers, currentCaller, isRacing } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { held } from "./otherRuntimes.ts"

const onPaths =
  "access appendFile copyFile cp link lstat mkdir mkdtemp readdir readFile rename rm rmdir stat symlink truncate unlink".split(
    " "
  )
const onHandles = "appendFile read readFile sync truncate write writeFile".split(" ")

const operate = <A>(name: string, path: unknown, perform: (exchange?: Exchange) => Promise<A>): Promise<A> => {
  const caller = currentCaller()
  // Node reads modules by their URLs, and only in the first run
  const isModule = path instanceof URL && /\.[cm]?[jt]s$/.test(path.pathname)
  if (caller === undefined || !isRacing(caller) || isModule) return perform()
  const file = isString(path) || path instanceof URL ? basename(String(path)) : ""
  const exchange = new Exchange(caller, "file operation", `${name}(${file})`)
  return exchange.carry(() => callers.run({ ...caller, isInside: true }, perform, exchange))
}

const onOpen = (open: Method, self: unknown, args: Array<any>): Promise<FileHandle> =>
  operate("open", args[0], async (exchange) => {
    const handle: FileHandle = await held(Reflect.apply(open, self, args))
    for (const name of exchange === undefined ? [] : onHandles)
      intercept(handle, name, (method, _, rest) =>
        operate(name, args[0], () => held(Reflect.apply(method, handle, rest)))
      )
    return handle
  })

const onWriteFile = (writeFile: Method, self: unknown, args: Array<any>): Promise<void> =>
  operate("writeFile", args[0], async (exchange) => {
    const [path, data, options] = args
    const flag: unknown = options?.flag ?? "w"
    const opensFile = (isString(path) || path instanceof URL) && options?.signal?.aborted !== true
    const empties = opensFile && isString(flag) && flag.startsWith("w")
    const gap = empties ? exchange?.gap() : undefined
    if (gap === undefined) return held(Reflect.apply(writeFile, self, args))
    const handle = await files.open(path, flag as string, options?.mode)
    try {
      await gap()
      await held(handle.writeFile(data, options))
    } finally {
      await held(handle.close())
    }
  })

export const watchFiles = (): ReadonlyArray<Restore> => {
  const restores = [
    ...onPaths.map((name) =>
      intercept(files, name, (method, self, args) =>
        operate(name, args[0], () => held(Reflect.apply(method, self, args)))
      )
    ),
    intercept(files, "open", onOpen),
    intercept(files, "writeFile", onWriteFile)
  ]
  syncBuiltinESMExports()
  return [...restores, syncBuiltinESMExports]
}

/**
 * Delays the callback of one system call of `node:fs`. Libraries, Effect's `FileSystem` among them, keep their own references to those
 * functions, so only the request can be wrapped. Node sets its `oncomplete` just after creating it.
 */
export const watchFileCallback = (caller: Caller, request: object): void => {
  const exchange = new Exchange(caller, "file operation", "a file operation")
  const turn = new Promise<void>((resume) => exchange.takeTurn(resume))
  let callback: Method
  const complete = (...results: Array<unknown>): void => {
    // Node reuses one array for the results of every `stat`
    const args = results.map((result) =>
      result instanceof Float64Array || result instanceof BigInt64Array ? result.slice() : result
    )
    void turn.then(() => exchange.answer(() => process.nextTick(() => Reflect.apply(callback, request, args))))
  }
  Reflect.defineProperty(request, "oncomplete", { get: () => complete, set: (given: Method) => (callback = given) })
}
