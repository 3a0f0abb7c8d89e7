/**
 * Imitates a later version of a dependency: runs a program in a process in which one of its private names has changed.
 */
import { execFile } from "node:child_process"
import { promisify } from "node:util"

/** `program` loads its modules with `import()`. Returns all that it prints, also if it fails. */
export const withRenamed = async (dependency: string, name: string, program: string): Promise<string> => {
  const prelude = `
    import { registerHooks } from "node:module"
    import { resolveFrameworks } from "../../eval/peers/resolve.ts"
    const [dependency, name] = ${JSON.stringify([dependency, name])}
    let hasRenamed = false
    resolveFrameworks()
    registerHooks({
      load: (url, context, next) => {
        const loaded = next(url, context)
        if (!url.includes("/node_modules/" + dependency) || !String(loaded.source).includes(name)) return loaded
        hasRenamed = true
        return { ...loaded, source: String(loaded.source).replaceAll(name, name.replace(/\\w+/, "$&Later")) }
      }
    })
    process.on("exit", () => hasRenamed || console.log("NOT RENAMED"))`
  const args = ["--conditions=@toolscope/source", "--input-type=module", "--eval", `${prelude};${program}`]
  const ended = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname }).catch(
    (error: unknown) => error as { stdout: string; stderr: string }
  )
  if (ended.stdout.includes("NOT RENAMED")) throw new Error(`${dependency} has no ${name}: ${ended.stderr}`)
  return ended.stdout + ended.stderr
}
