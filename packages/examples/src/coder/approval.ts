/**
 * Decides which commands run without a question. This rule saves questions, and is no security boundary:
 * `npm test` runs whatever the model has written, and `cat` reads `.env` and follows links.
 */
const isUsualGitArgument = (arg: string): boolean => /^(\w[\w./~-]*|--(short|stat|oneline|cached)?|-\d+)$/.test(arg)

const isUsualProgram = ([program = "", ...args]: ReadonlyArray<string>): boolean => {
  const [first = "", ...rest] = args
  if (program === "cd") return /^[^-]/.test(first) && rest.length === 0
  if (program === "git") return ["status", "diff", "log"].includes(first) && rest.every(isUsualGitArgument)
  if (program === "npm") return /^test( --( \w[\w./-]*)*)?$/.test(args.join(" "))
  // these have no option that writes a file or starts a program
  return ["pwd", "ls", "cat", "head", "tail", "wc", "grep", "echo", "sleep"].includes(program)
}

/** Matches an absolute path or `~`, also behind an option, and `..` or a pattern that may expand to it. */
const outsidePath = /^(-\w*|.*=)?[/~]|\.\.|(^|\/)\.[*?]/

/** The only syntax that passes: a separator, a redirect that writes no file, and a word without substitutions. */
const token =
  /[ \t]*(?:(?<separator>(?:&&|\|\|?|[;\n])\s*)|[12]?>(?:&[12]| ?\/dev\/null)(?![^\s;|&])|(?<word>(?:[\w.,:=+@%/~*?-]|'[^']*'|"[^"$`\\]*")+))/gy

export const needsApproval = (command: string, folder: string): boolean => {
  const script = command.replace(/[ ;\n]+$/, "")
  if (script.replace(token, "") !== "") return true
  const programs: Array<Array<string>> = [[]]
  for (const { groups } of script.matchAll(token)) {
    if (groups?.separator) programs.push([])
    if (groups?.word) programs.at(-1)!.push(groups.word.replace(/(['"])(.*?)\1/gs, "$2"))
  }
  const leavesFolder = (word: string): boolean =>
    outsidePath.test(`${word}/`.startsWith(`${folder}/`) ? word.replace(folder, ".") : word)
  return programs.some((words) => !isUsualProgram(words) || words.some(leavesFolder))
}
