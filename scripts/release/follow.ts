// Finds what a file of code needs, from the strings in it. An import, a path for `fork` and the name of a page all count, so this
// errs towards too much. It misses a name that the code computes: `inputsOfFiles` in `steps.ts` declares those.
import { posix as path } from "node:path"
import type { Checkout } from "./checkout.ts"

export interface Package {
  readonly folder: string
  readonly name: string
  readonly private?: boolean
  readonly files?: ReadonlyArray<string>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
}

export const listPackages = ({ files, read }: Checkout): ReadonlyArray<Package> =>
  files
    .filter((file) => /^packages\/[^/]+\/package\.json$/.test(file))
    .map((file) => ({ ...(JSON.parse(read(file)) as Package), folder: path.dirname(file) }))

/** A string without spaces, or the end of a template such as `${folder}/worker.ts`. */
const pathInCode = /(?<=["'`]|\}\/)[\w@.][\w@./-]*(?=["'`])/g
/** The folder at the start of a template such as `fixtures/${name}`. */
const folderInTemplate = /(?<=`)[\w.][\w./-]*\/(?=[\w.-]*\$\{)/g
const comment = /^\s*(\/\/|\/?\*).*/gm

/** A path to a package, or to a folder above one, is a place to work in, and no input. */
const isInsidePackage = (folder: string): boolean => /^packages\/[^/]+\/[^/]/.test(folder)

/** Returns the function that lists the files that a file names. The manifest of a package stands for that package. */
export const makeFollower = (checkout: Checkout): ((file: string) => ReadonlyArray<string>) => {
  const files = new Set(checkout.files)
  const packages = listPackages(checkout)

  const manifestsOf = (specifier: string) =>
    packages.filter(({ name }) => `${specifier}/`.startsWith(`${name}/`)).map(({ folder }) => `${folder}/package.json`)

  const filesAt = (place: string, mayBeFolder: boolean): ReadonlyArray<string> => {
    if (files.has(place)) return [place]
    if (!mayBeFolder || !isInsidePackage(place)) return []
    const folder = path.join(place, "/")
    return checkout.files.filter((file) => file.startsWith(folder) && !file.endsWith(".test.ts"))
  }

  const namedInCode = (file: string): ReadonlyArray<string> => {
    const code = checkout.read(file).replaceAll(comment, "")
    const texts = new Set([...(code.match(pathInCode) ?? []), ...(code.match(folderInTemplate) ?? [])])
    return [...texts].flatMap((text) => {
      const mayBeFolder = text.includes("/") && /\w/.test(text)
      const places = [path.join(path.dirname(file), text), text]
      return [...places.flatMap((place) => filesAt(place, mayBeFolder)), ...manifestsOf(text)]
    })
  }

  /** A published package runs as its built JavaScript, with its other shipped files, and a private one as its sources. */
  const partsOf = ({ dependencies, files: shipped = [], folder, peerDependencies, private: isPrivate }: Package) => {
    const needed = Object.keys({ ...dependencies, ...peerDependencies }).flatMap(manifestsOf)
    if (isPrivate === true) return [...needed, ...filesAt(`${folder}/src`, true)]
    const others = shipped.flatMap((name) => filesAt(`${folder}/${name}`, true))
    const isLoaded = (file: string) => !/\.md$|\/src\/.*\.ts$/.test(file)
    return [...needed, ...checkout.built.filter((file) => file.startsWith(`${folder}/`)), ...others.filter(isLoaded)]
  }

  const follow = (file: string): ReadonlyArray<string> => {
    const owner = packages.find(({ folder }) => file.startsWith(`${folder}/`))
    if (owner !== undefined && file === `${owner.folder}/package.json`) return partsOf(owner)
    if (!/\.([cm]?[jt]s|tsx)$/.test(file) || !files.has(file)) return []
    // a source may load any part of its package by a path
    const isPublishedSource = owner !== undefined && owner.private !== true && file.startsWith(`${owner.folder}/src/`)
    return [...namedInCode(file), ...(isPublishedSource ? [`${owner.folder}/package.json`] : [])]
  }

  const known = new Map<string, ReadonlyArray<string>>()
  return (file) => {
    if (!known.has(file)) known.set(file, follow(file))
    return known.get(file)!
  }
}
