/**
 * Preloaded by `runIn`: our scripts import their packages from the checkout in the working directory.
 */
import { registerHooks } from "node:module"
import { pathToFileURL } from "node:url"

const ours = new URL("..", import.meta.url).href
const parentURL = pathToFileURL("package.json").href

registerHooks({
  resolve: (specifier, context, next) => {
    const isOurImport = context.parentURL?.startsWith(ours) === true && !specifier.startsWith(".")
    return next(specifier, isOurImport ? { ...context, parentURL } : context)
  }
})
