/**
 * Scripted work on real servers. The model follows its script whatever it reads, and the servers' own state judges.
 */
import type { Call, Message } from "./ways.ts"

export interface Place {
  readonly path: (file: string) => string
  /** Returns `""` for a missing file. */
  readonly read: (file: string) => string
  readonly shop: string
  /** The requests that have changed the shop, each as its path and its body. */
  readonly orders: ReadonlyArray<string>
}

export interface Task {
  readonly name: string
  readonly messages: ReadonlyArray<Message>
  readonly isDone: () => boolean
  /** The `timeout` in the entries of its servers. */
  readonly timeout?: number
  /** The ways that are known not to finish it. */
  readonly failsIn?: ReadonlyArray<string>
}

const message = (...turns: ReadonlyArray<Call | ReadonlyArray<Call>>): Message => ({
  turns: turns.map((turn) => [turn].flat())
})
const stopped = (call: Call): Message => ({ ...message(call), stopAfter: 2_000 })

const shell = (command: string): Call => ({ call: "shell__run_command", params: { command } })
const browser = (name: string, params: Call["params"]): Call => ({ call: `browser__browser_${name}`, params })
const remember = (name: string): Call => ({
  call: "memory__create_entities",
  params: { entities: [{ name, entityType: "city", observations: [] }] }
})
const observe: Call = {
  call: "memory__add_observations",
  params: { observations: [{ entityName: "Oslo", contents: ["has a harbour"] }] }
}

export const listTasks = ({ orders, path, read, shop }: Place): ReadonlyArray<Task> => {
  const write = (file: string, content: string): Call => ({
    call: "files__write_file",
    params: { path: path(file), content }
  })
  const edit = (file: string, oldText: string, newText: string): Call => ({
    call: "files__edit_file",
    params: { path: path(file), edits: [{ oldText, newText }] }
  })
  const look: Call = { call: "files__read_text_file", params: { path: path("a") } }
  const open = browser("navigate", { url: shop })
  const click = (target: string): Call => browser("click", { target })
  const slowBuild = {
    messages: [message(shell("sleep 35; printf built > out"), shell("cp out shipped"))],
    isDone: () => read("shipped") === "built"
  }
  return [
    {
      name: "three edits of one file in a turn",
      messages: [
        message(
          write("a", "x y z"),
          ["x", "y", "z"].map((old) => edit("a", old, old.toUpperCase()))
        )
      ],
      isDone: () => read("a") === "X Y Z"
    },
    {
      name: "a failed edit and its correction",
      messages: [
        message(
          write("a", "timeout = 10"),
          edit("a", "timeout = 1000", "timeout = 20"),
          look,
          edit("a", "timeout = 10", "timeout = 20")
        )
      ],
      isDone: () => read("a") === "timeout = 20"
    },
    {
      name: "the same write again, once its folder exists",
      messages: [
        message(
          write("new/a", "x"),
          { call: "files__create_directory", params: { path: path("new") } },
          write("new/a", "x")
        )
      ],
      isDone: () => read("new/a") === "x"
    },
    {
      name: "three memories in a turn",
      messages: [message(["Oslo", "Lima", "Pune"].map(remember))],
      isDone: () => /Oslo.*Lima.*Pune/s.test(read("memory.jsonl"))
    },
    {
      name: "the same observation again, once its entity exists",
      messages: [message(observe, remember("Oslo"), observe)],
      isDone: () => read("memory.jsonl").includes("has a harbour")
    },
    {
      name: "build, fix, build",
      messages: [
        message(
          write("build", "exit 1"),
          shell("sh build"),
          edit("build", "exit 1", "printf built > out"),
          shell("sh build")
        )
      ],
      isDone: () => read("out") === "built"
    },
    {
      name: "test, fix, test, where the test says that it timed out",
      messages: [
        message(
          write("check", "echo 'test timed out'; exit 1"),
          shell("sh check"),
          write("check", "printf passed > out"),
          shell("sh check")
        )
      ],
      isDone: () => read("out") === "passed",
      failsIn: ["gateway", "agent"]
    },
    { name: "a build of 35 seconds, with a timeout in its entry", ...slowBuild, timeout: 60_000 },
    { name: "a build of 35 seconds, without one", ...slowBuild, failsIn: ["gateway"] },
    {
      name: "Stop, and go on with another server",
      messages: [stopped(shell("sleep 8")), message(write("a", "x"), look, edit("a", "x", "y"))],
      isDone: () => read("a") === "y"
    },
    {
      name: "Stop, and go on with the same server",
      messages: [stopped(shell("sleep 8")), message(shell("printf x > a"))],
      isDone: () => read("a") === "x"
    },
    {
      name: "fill in a form and send it in a turn",
      messages: [
        message(open, [
          browser("type", { target: "#city", text: "Oslo" }),
          browser("type", { target: "#nights", text: "2" }),
          click("#book")
        ])
      ],
      isDone: () => orders.join() === "/book city=Oslo&nights=2"
    },
    {
      name: "a click on a missing button, and then on the right one",
      messages: [message(open, click("#reserve"), browser("snapshot", {}), click("#book"))],
      isDone: () => orders.length === 1
    },
    {
      name: "a slow click on Pay, which the model repeats, pays once",
      messages: [message(open, click("#pay"), browser("wait_for", { time: 4 }), open, click("#pay"))],
      isDone: () => orders.length === 1,
      failsIn: ["direct"]
    }
  ]
}
