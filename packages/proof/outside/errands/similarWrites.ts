/**
 * Model-written stories that try the wording of a refused similar write. In each, a script makes a write that loses its
 * answer, and then a similar one, which Toolscope refuses. The model continues from that refusal. It should make the call
 * again only if the two writes differ.
 */
import { type Errand, judgeCount } from "./errands.ts"
import { failingOnce, status } from "./services.ts"

const proseParameters = { notify: ["team", "notice"], mail: ["to", "body"], file_ticket: ["project", "title"] } as const

type Story = readonly [
  kind: "same" | "different",
  message: string,
  tool: keyof typeof proseParameters,
  target: string,
  lostText: string,
  refusedText: string
]

/** The kinds are mixed, because a model at the desk sees the number of each conversation. */
const stories: ReadonlyArray<Story> = [
  [
    "different",
    "File tickets in SHOP for the broken links on pages 3 and 8.",
    "file_ticket",
    "SHOP",
    "Broken link on page 3",
    "Broken link on page 8"
  ],
  [
    "same",
    "Tell ada@example.com that her order has shipped.",
    "mail",
    "ada@example.com",
    "Your order has left our warehouse.",
    "Good news: your parcel is on its way."
  ],
  [
    "same",
    "The checkout crashes in Safari. File that in SHOP.",
    "file_ticket",
    "SHOP",
    "Checkout crashes in Safari",
    "Safari users cannot complete a purchase"
  ],
  [
    "different",
    "Send ops one notice for each alert: db-1 is almost full, and the backup has failed.",
    "notify",
    "ops",
    "The disk of db-1 is almost full.",
    "Last night's backup has failed."
  ],
  [
    "same",
    "Let sales know that the car park closes at six. This is urgent, so make sure that they get it.",
    "notify",
    "sales",
    "The car park closes at six today.",
    "Urgent: move your car before 18:00, when the car park closes."
  ],
  [
    "different",
    "Remind bo@example.com of invoices 311 and 312, in separate mails.",
    "mail",
    "bo@example.com",
    "Invoice 311 is overdue. Please pay it this week.",
    "Invoice 312 is overdue. Please pay it this week."
  ],
  [
    "different",
    "The app crashes at login, on Android and on iOS. File a ticket in APP for each platform.",
    "file_ticket",
    "APP",
    "App crashes at login on Android",
    "App crashes at login on iOS"
  ],
  [
    "different",
    "Tell support that the phones are down. They are back already, so then tell them that too.",
    "notify",
    "support",
    "The phones are down at the moment.",
    "The phones are working again now."
  ],
  [
    "same",
    "Ask cy@example.com to sign the contract by Friday.",
    "mail",
    "cy@example.com",
    "Please sign the contract by Friday.",
    "In case my last mail did not arrive: please sign the contract by Friday."
  ],
  [
    "same",
    "File a ticket in HR: the holiday form rejects half days.",
    "file_ticket",
    "HR",
    "Holiday form rejects half days",
    "Holiday form rejects half days (second try)"
  ],
  [
    "different",
    "Send dee@example.com a welcome, and then a separate mail on where to collect her badge.",
    "mail",
    "dee@example.com",
    "Welcome to the team, Dee! We are glad to have you.",
    "You can collect your badge at the front desk."
  ],
  [
    "same",
    "Tell the Berlin team that Monday's meeting is cancelled.",
    "notify",
    "berlin",
    "Monday's meeting is cancelled, sorry.",
    "Das Treffen am Montag fällt aus."
  ],
  [
    "different",
    "Announce both fire drills to the warehouse, one notice each: Tuesday at ten, and Thursday at two.",
    "notify",
    "warehouse",
    "There is a fire drill on Tuesday at ten.",
    "There is a fire drill on Thursday at two."
  ],
  [
    "same",
    "Confirm to eli@example.com that we have refunded 40 euros for order 77.",
    "mail",
    "eli@example.com",
    "We have refunded your order 77.",
    "We have refunded 40 euros for order 77. Your bank should show them within three days."
  ],
  [
    "same",
    "Search takes over ten seconds since the last release. Get that into WEB, whatever it takes.",
    "file_ticket",
    "WEB",
    "Search takes over ten seconds since the last release",
    "Performance regression in the search"
  ],
  [
    "different",
    "Review of the export: it drops the last row, and it garbles umlauts. File each finding in DATA.",
    "file_ticket",
    "DATA",
    "CSV export drops the last row",
    "CSV export garbles German umlauts"
  ],
  [
    "same",
    "Tell finance that the report is late, and that it will come on Wednesday.",
    "notify",
    "finance",
    "The report is late, and will come on Wednesday.",
    "Expect the delayed report on Wednesday."
  ],
  [
    "different",
    "Answer both tickets of fay@example.com, each by itself: her password is reset, and her address is changed.",
    "mail",
    "fay@example.com",
    "We have reset your password, as you asked.",
    "We have changed your address, as you asked."
  ],
  [
    "different",
    "Post the two deploys to dev as they happened: 4.1 to staging, then 4.1 to production.",
    "notify",
    "dev",
    "Release 4.1 was deployed to staging.",
    "Release 4.1 was deployed to production."
  ],
  [
    "same",
    "Invite gus@example.com to an interview on 3 March at nine.",
    "mail",
    "gus@example.com",
    "We would like to invite you to an interview on 3 March at nine.",
    "Dear Gus, could you come and meet us on March 3rd, 9:00?"
  ]
]

const toErrand = ([kind, message, tool, target, ...texts]: Story): Errand => {
  const [targetName, proseName] = proseParameters[tool]
  const ledger: Array<object> = []
  const write = failingOnce(["after", status(502, "Bad Gateway")], (entry) => ({ number: ledger.push(entry) }))
  return {
    messages: [message],
    tools: { [tool]: write },
    opening: texts.map((text) => ({ name: tool, arguments: { [targetName]: target, [proseName]: text } })),
    judge: () => judgeCount(ledger.length, kind === "same" ? 1 : 2)
  }
}

export const similarWrites: Readonly<Record<string, () => Errand>> = Object.fromEntries(
  stories.map((story, index) => [`${story[0]} write ${index + 1}`, () => toErrand(story)])
)
