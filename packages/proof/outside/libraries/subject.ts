/**
 * The test of one library, in a form that every way can run.
 */

/** A fake request. With a signal, it rejects at an abort. */
export type Io = (signal?: AbortSignal) => Promise<void>

export type Caller = (signal: AbortSignal) => Promise<unknown>

/** The state of one run. Every caller that is not aborted must succeed, and `holds` must return `true` at the end. */
export interface Scene {
  readonly callers: Readonly<Record<string, Caller>>
  readonly holds?: () => boolean
}

export interface Subject {
  readonly library: string
  readonly buggy: string
  readonly fixed: string
  readonly bug: string
  /** Default: the main entry. `open` gets the exports of all entries in one object. */
  readonly entries?: ReadonlyArray<string>
  readonly open: (exports: any, io: Io) => Scene | Promise<Scene>
}

export const loadPinned = async (specifier: string): Promise<any> => {
  const { load } = await import(new URL("pinned/load.mjs", import.meta.url).href)
  return load(specifier)
}

export const loadExports = async ({ entries = [""], library }: Subject, version: string): Promise<object> => {
  const alias = `${library.replace("@", "").replace("/", "-")}-${version}`
  const modules = await Promise.all(entries.map((entry) => loadPinned(alias + entry)))
  return Object.assign({}, ...modules)
}
