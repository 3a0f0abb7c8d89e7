/**
 * The declarations of a coding agent's 15 tools. A model wrote them for this benchmark.
 */
import * as z from "zod"

export interface Declaration {
  readonly name: string
  readonly description: string
  readonly parameters: z.ZodObject
  readonly contract: "readOnly" | "idempotent"
}

const declare =
  (contract: Declaration["contract"]) =>
  (name: string, description: string, shape: z.ZodRawShape): Declaration => ({
    name,
    description,
    parameters: z.object(shape),
    contract
  })
export const declareRead = declare("readOnly")
const declareWrite = declare("idempotent")

const path = z.string().describe("A path from the root of the repository, with forward slashes")
const limit = z.number().optional().describe("The most entries to return. Default: 50")
const issue = z.number().describe("The number of the issue, without the hash sign")

export const codingTools: ReadonlyArray<Declaration> = [
  declareRead(
    "read_file",
    "Returns the text of one file. For a long file, ask for a range of lines. Fails for a folder and for a binary file. Read a file before you change it.",
    {
      path,
      from: z.number().optional().describe("The first line, counted from 1"),
      to: z.number().optional().describe("The last line, which is included")
    }
  ),
  declareRead(
    "list_folder",
    "Lists the files and folders below a path, with the size of each file. Leaves out what Git ignores. Use it to learn the layout before you search.",
    {
      path,
      depth: z.number().optional().describe("How many levels to descend. Default: 1")
    }
  ),
  declareRead(
    "find_files",
    "Finds files whose paths match a glob, with the most recently changed first. It does not look inside them: use search_text for that.",
    {
      glob: z.string().describe("Such as src/**/*.test.ts"),
      limit
    }
  ),
  declareRead(
    "search_text",
    "Searches the tracked files for a regular expression. Returns each matching line with its path and number. Narrow the search with a glob if there are many matches.",
    {
      pattern: z.string().describe("A regular expression in the syntax of JavaScript"),
      glob: z.string().optional().describe("Search only the files that match"),
      context: z.number().optional().describe("The lines to show before and after each match"),
      limit
    }
  ),
  declareRead(
    "find_references",
    "Asks the compiler for every use of a symbol. Unlike a text search, it follows renamed imports, and skips comments and other symbols of the same name.",
    {
      path,
      symbol: z.string().describe("The name as it is declared in that file")
    }
  ),
  declareWrite(
    "write_file",
    "Creates a file with its folders, or replaces its whole text without asking. To change a few lines of an existing file, prefer edit_file.",
    {
      path,
      text: z.string().describe("The complete new text")
    }
  ),
  declareWrite(
    "edit_file",
    "Replaces passages of a file, and returns the difference. Each old passage must occur exactly once, with its indentation. If one does not, nothing is changed.",
    {
      path,
      edits: z.array(
        z.object({ old: z.string().describe("The passage to find"), new: z.string().describe("Its replacement") })
      )
    }
  ),
  declareWrite(
    "move_file",
    "Moves or renames a file, and updates the imports that point to it. Fails if the target exists, or lies outside the repository.",
    { from: path, to: path }
  ),
  declareRead(
    "run_tests",
    "Runs the tests below a path, and returns the failures with their stacks. The whole suite takes minutes, so begin with the tests near your change.",
    {
      path,
      name: z.string().optional().describe("Run only the tests whose titles contain this text")
    }
  ),
  declareRead(
    "check_types",
    "Runs the compiler on one package and on those that it needs, without writing output. Returns each error with its file, line and code.",
    { path }
  ),
  declareRead(
    "show_diff",
    "Shows the uncommitted changes as a unified diff, or the changes since a revision. New files appear in full, and lockfiles only by their names.",
    {
      path: path.optional(),
      since: z.string().optional().describe("A branch, a tag or a commit")
    }
  ),
  declareRead(
    "show_history",
    "Lists the commits that have changed a path, newest first, with author, date and message. Use it to learn why the code is as it is.",
    { path, limit }
  ),
  declareRead(
    "read_issue",
    "Returns an issue of the tracker with its labels, its comments and the pull requests that mention it. Attachments appear as links.",
    { issue }
  ),
  declareRead(
    "search_issues",
    "Searches the titles and texts of the tracker's issues, and returns the number, title and state of each match. Look here before you report a bug.",
    {
      query: z.string().describe("Words that must all occur"),
      state: z.enum(["open", "closed", "all"]).optional().describe("Default: open"),
      limit
    }
  ),
  declareWrite(
    "update_issue",
    "Sets the state, the labels or the assignee of an issue. Fields that you leave out keep their values. The issue's subscribers are notified.",
    {
      issue,
      state: z.enum(["open", "closed"]).optional(),
      labels: z.array(z.string()).optional().describe("Replaces all labels"),
      assignee: z.string().optional().describe("The login of a member of the team")
    }
  )
]
