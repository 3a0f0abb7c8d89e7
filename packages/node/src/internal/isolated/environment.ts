/**
 * The environment of a tool's process or worker: a few safe variables, those in the tool's `env`, and the Node options that decide how modules
 * are found. It inherits nothing else.
 */

/** The environment variable that marks a tool's process or worker, and everything that it starts. */
export const markName = "TOOLSCOPE_ISOLATED"

const inherited =
  process.platform === "win32"
    ? [
        "APPDATA",
        "COMSPEC",
        "HOMEDRIVE",
        "HOMEPATH",
        "LOCALAPPDATA",
        "PATH",
        "PATHEXT",
        "PROCESSOR_ARCHITECTURE",
        "SYSTEMDRIVE",
        "SYSTEMROOT",
        "TEMP",
        "TMP",
        "USERNAME",
        "USERPROFILE"
      ]
    : ["HOME", "LANG", "LC_ALL", "LC_CTYPE", "LOGNAME", "PATH", "SHELL", "TERM", "TMPDIR", "TZ", "USER"]

/** `mark` lets us find all descendants later. */
export const environment = (
  own: { readonly [name: string]: string },
  mark: string
): { readonly [name: string]: string } => ({
  ...Object.fromEntries(
    inherited.flatMap((name) => {
      const value = process.env[name]
      return value === undefined ? [] : [[name, value]]
    })
  ),
  ...own,
  [markName]: mark
})

/** Options that define what our own process runs, that load variables, or that must appear only once. */
const ours =
  /^(-[epci]|-pe|--(eval|print|check|interactive|input-type|run|env-file|inspect|debug|test|watch|prof|cpu-prof|heap-prof|heapsnapshot|diagnostic-dir|report|trace-event|max-old-space-size|expose-gc)\b.*)$/

/** Selects those of our own Node options that decide how modules are found and loaded. */
export const nodeOptions = (own: ReadonlyArray<string>, memory: number | undefined): ReadonlyArray<string> => {
  const options: Array<string> = []
  let isValueOfOurs = false
  for (const option of own) {
    // an argument without a dash is the value of the option before it
    if (option.startsWith("-")) isValueOfOurs = ours.test(option)
    if (!isValueOfOurs) options.push(option)
  }
  return memory === undefined ? options : [...options, `--max-old-space-size=${memory}`]
}
