/**
 * Lets Toolscope's adapters find the frameworks that are installed in this folder. Call `resolveFrameworks` first, and then load the adapter with `import()`.
 */
import { registerHooks } from "node:module"

export const isFramework = (specifier: string): boolean =>
  /^(langchain|@langchain\/[^/]+|@openai\/agents|@google\/adk|@mastra\/core|openai)(\/|$)/.test(specifier)

export const resolveFrameworks = (): void => {
  registerHooks({
    resolve: (specifier, context, next) =>
      next(
        specifier,
        isFramework(specifier) && !context.parentURL?.includes("/node_modules/")
          ? { ...context, parentURL: import.meta.url }
          : context
      )
  })
}
