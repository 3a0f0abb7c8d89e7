/**
 * The commands that the example coding agent runs without a question. They are only parsed here.
 */
import { assert, it } from "@effect/vitest"
import { needsApproval } from "../src/coder/approval.ts"

const folder = "/home/ada/shop"

it("ordinary looking and testing needs no approval", () => {
  const commands = [
    "npm test 2>&1 | tail -n 40",
    `cd ${folder} && npm test -- test/cart.test.js`,
    `cat ${folder}/package.json`,
    "cd packages/api &&\n  npm test",
    "ls src/*.js 2>/dev/null\n",
    `grep -rnE 'add|remove;' src --include="*.js" || echo none`,
    "git status --short; git diff HEAD~1 -- src/cart.js"
  ]
  assert.deepStrictEqual(
    commands.filter((command) => needsApproval(command, folder)),
    []
  )
})

it.each(
  Object.entries({
    "runs another program": ["rm a", "ls; rm a", "ls\nrm a", "ls & rm a", "ls | sh", "./ls", "PATH=. ls", "'npm test'"],
    "has a substitution": ["echo $(rm a)", "echo `rm a`", 'echo "$(rm a)"', "cat <(rm a)", "cat {.,.}./a"],
    "writes a file": ["echo a > b", "ls >& b", "ls 2>&1b", "ls >/dev/nullb", "git diff --outp'ut'=b", "git diff *"],
    "leaves the folder": [
      "cd",
      "cd -",
      "cat ~/a",
      "cat '.'./a",
      "cat .*/a",
      "grep -f/a b",
      `cat ${folder}-old/a`,
      `ls ${folder}/..`
    ],
    "changes how a program runs": ["npm test --prefix a", "npm test -- --import=a", "git -c a=b status", "npm test &"],
    "is not understood": ["", "ls 'a", "ls \\\n a", "ls # a"]
  })
)("a command needs approval if it %s", (_, commands) => {
  assert.deepStrictEqual(
    commands.filter((command) => !needsApproval(command, folder)),
    []
  )
})
