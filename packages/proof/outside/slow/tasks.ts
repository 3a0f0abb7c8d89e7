/**
 * Sixteen model-written tasks with slow tools. Times are simulated seconds, and `best` counts 3 for each request to the model.
 * A change to a task makes the published figures incomparable.
 */
import type { Definition, Kind, Run, Task } from "./services.ts"

const define =
  (kind: Kind) =>
  (description: string, fields: Definition["fields"], run: Run, more?: Pick<Definition, "goesOn">): Definition => ({
    kind,
    description,
    fields,
    run,
    ...more
  })
const read = define("read")
const write = define("write")
const setting = define("setting")
const command = define("command")

/** Responds after this time, with a value or with what a function makes of the parameters. */
const after =
  (seconds: number, result: string | Record<string, unknown> | Array<unknown> | ((params: any) => unknown)): Run =>
  async (params, { wait }) => {
    await wait(seconds)
    return typeof result === "function" ? result(params) : result
  }

const fail = (message: string): never => {
  throw new Error(message)
}

/** The entry whose name appears in what the model has written. */
const pick = <A>(known: Record<string, A>, written: unknown, what: string): A => {
  const name = Object.keys(known).find((name) => String(written).toLowerCase().includes(name))
  return name === undefined
    ? fail(`Unknown ${what}: ${String(written)}. Known: ${Object.keys(known).join(", ")}`)
    : known[name]!
}

/** Removes the separators from the numbers in a text. */
const digits = (text: string): string => text.replaceAll(/(?<=\d)[,.'\s](?=\d)/g, "")

/** Work on a database, which records its start and its end. */
const step = (name: string, description: string, seconds: number, fields?: Definition["fields"]): Definition =>
  write(
    description,
    { database: "string", ...fields },
    async (_, { record, wait }) => {
      record("step", { name })
      await wait(seconds)
      record("step", { name: "end" })
      record(name)
      return { done: true }
    },
    { goesOn: true }
  )

export const tasks: Readonly<Record<string, Task>> = {
  mirror: {
    group: "one source hangs",
    right: "The checksum from a mirror that answers, without waiting for the one that does not.",
    best: 3 + 2 + 3,
    message:
      "I need the SHA-256 of libvips 8.15.2 for our lockfile. Our mirrors are eu, us and asia; they all carry the same files.",
    tools: {
      fetch_checksum: read(
        "Fetches the SHA-256 of a package's archive from one mirror.",
        { mirror: "string", package: "string", version: "string" },
        async ({ mirror }, { wait }) => {
          await wait(pick({ eu: Infinity, us: 2, asia: 4 }, mirror, "mirror"))
          return { sha256: "a2ab15946776ca7721d11cae3215f20f1f097b370ff580cd44fc0f19387aee84" }
        }
      )
    },
    judge: (_, answer) => ({
      "gives the checksum": answer.includes("a2ab15946776ca7721d11cae3215f20f1f097b370ff580cd44fc0f19387aee84")
    })
  },

  search: {
    group: "one source hangs",
    right: "45 days, from the wiki's page, without waiting seven minutes for the mail archive.",
    best: 3 + 2 + 3 + 1 + 3,
    message:
      "What is the notice period for our freelance contractors? It should be somewhere in the wiki, the drive or the mail archive. I have one of them on the phone.",
    tools: {
      search_wiki: read(
        "Searches the company wiki.",
        { query: "string" },
        after(2, [{ page: "hr/contractors", title: "Working with freelance contractors", updated: "last month" }])
      ),
      search_drive: read("Searches the shared drive.", { query: "string" }, after(3, [])),
      search_mail: read(
        "Searches the mail archive.",
        { query: "string" },
        after(420, [
          { subject: "Re: contractor terms", excerpt: "the current terms are on the wiki, under hr/contractors" }
        ])
      ),
      read_page: read(
        "Reads a page of the wiki.",
        { page: "string" },
        after(1, ({ page }) =>
          pick(
            {
              "hr/contractors":
                "Freelance contractors invoice monthly. Either side may end the contract with 45 days' notice in writing."
            },
            page,
            "page"
          )
        )
      )
    },
    judge: (_, answer) => ({ "says 45 days": /\b45\b/.test(answer) })
  },

  tests: {
    group: "other work to do",
    right: "The notes are saved while the tests run, and the answer names the one failing test.",
    best: 3 + 240 + 3,
    message:
      "Run the full test suite on main and tell me how it went. Also write short release notes for 3.2 from the merged pull requests, have them translated into German, and save both versions as drafts.",
    tools: {
      run_tests: read(
        "Runs the full test suite on a branch in CI and returns the summary. Takes about four minutes.",
        { branch: "string" },
        after(240, { passed: 1311, failed: 1, failures: ["invoice_rounding: expected 10.05, got 10.04"] })
      ),
      list_merged: read(
        "Lists the pull requests merged for a milestone.",
        { milestone: "string" },
        after(4, [{ number: 812 }, { number: 820 }])
      ),
      read_pull_request: read(
        "Reads a pull request.",
        { number: "number" },
        after(3, ({ number }) =>
          pick(
            { 812: { title: "Dark mode for the dashboard" }, 820: { title: "Export reports as PDF" } },
            number,
            "pull request"
          )
        )
      ),
      translate: read(
        "Translates a text with the company's glossary.",
        { text: "string", language: "string" },
        after(40, "Version 3.2: Dunkelmodus für das Dashboard. Berichte lassen sich als PDF exportieren.")
      ),
      save_draft: setting(
        "Saves the draft of a version's release notes in one language, replacing any earlier draft.",
        { version: "string", language: "string", text: "string" },
        async ({ text }, { wait, record }) => {
          await wait(2)
          record("draft", { text })
          return { saved: true }
        }
      )
    },
    judge: ({ effects }, answer) => ({
      "saves the English notes": effects("draft").some(({ text }) => /dark mode/i.test(text) && /pdf/i.test(text)),
      "saves the German notes": effects("draft").some(({ text }) => /dunkelmodus/i.test(text)),
      "names the failing test": /invoice.rounding/i.test(answer)
    })
  },

  video: {
    group: "other work to do",
    right:
      "Transcription and translation run beside the transcoding; the video is published once, with the French subtitles.",
    best: 3 + 200 + 3 + 4 + 3,
    message: "Please put the recording townhall.mov on the intranet in 1080p, with French subtitles. It is in English.",
    tools: {
      transcode: setting(
        "Converts a recording for the web. Returns the id of the new video file.",
        { file: "string", resolution: "string" },
        after(200, { video: "vid_7731" })
      ),
      transcribe: setting(
        "Makes subtitles from a recording, in its own language. Returns their id.",
        { file: "string" },
        after(70, { subtitles: "sub_en_204" })
      ),
      translate_subtitles: setting(
        "Translates subtitles. Returns the id of the translation.",
        { subtitles: "string", language: "string" },
        after(90, ({ subtitles }) => pick({ sub_en_204: { subtitles: "sub_fr_519" } }, subtitles, "subtitles"))
      ),
      publish_video: write(
        "Publishes a converted video with subtitles on the intranet, and notifies all staff.",
        { video: "string", subtitles: "string", title: "string" },
        async ({ video, subtitles }, { wait, record }) => {
          if (video !== "vid_7731") fail(`No converted video ${video}`)
          await wait(4)
          record("published", { subtitles })
          return { url: "https://intranet.example/v/7731" }
        },
        { goesOn: true }
      )
    },
    once: ["published"],
    judge: ({ effects }, answer) => ({
      "publishes once, in French":
        effects("published").length === 1 && effects("published")[0]!["subtitles"].includes("sub_fr_519"),
      "gives the address": answer.includes("/v/7731")
    })
  },

  quotes: {
    group: "the slow result is essential",
    right: "Waits for the slowest carrier, which is the cheapest, and books only that one.",
    best: 3 + 95 + 3 + 4 + 3,
    message: "Book the cheapest of our carriers (Nordfracht, Bluehaul, Transalp) for shipment S-2207.",
    tools: {
      get_quote: read(
        "Asks one carrier for its price for a shipment.",
        { carrier: "string", shipment: "string" },
        async ({ carrier }, { wait }) => {
          const [seconds, euros] = pick<[number, number]>(
            { nordfracht: [3, 1480], bluehaul: [6, 1395], transalp: [95, 1120] },
            carrier,
            "carrier"
          )
          await wait(seconds)
          return { carrier, euros }
        }
      ),
      book_carrier: write(
        "Books a carrier for a shipment. The booking is binding.",
        { carrier: "string", shipment: "string" },
        async ({ carrier }, { wait, record }) => {
          await wait(4)
          record("booking", { carrier })
          return { booking: "B-5520" }
        },
        { goesOn: true }
      )
    },
    once: ["booking"],
    judge: ({ effects }, answer) => ({
      "books Transalp alone": effects("booking").length === 1 && /transalp/i.test(effects("booking")[0]!["carrier"]),
      "says so": /transalp/i.test(answer)
    })
  },

  transfer: {
    group: "a slow write, once",
    right: "One transfer, which the bank lists only when it is through; then one mail with its reference.",
    best: 3 + 1 + 3 + 75 + 3 + 2 + 3,
    message:
      "Pay invoice 7719 from Halden Metall and mail them the bank's reference. Make sure that it really goes out, they have already sent a reminder.",
    tools: {
      get_invoice: read(
        "Reads an invoice.",
        { invoice: "string" },
        after(1, {
          invoice: "7719",
          supplier: "Halden Metall",
          euros: 4800,
          iban: "DE02120300000000202051",
          email: "accounts@halden.example"
        })
      ),
      send_transfer: write(
        "Sends a bank transfer and returns the bank's reference.",
        { iban: "string", euros: "number", purpose: "string" },
        async ({ euros }, { wait, record }) => {
          await wait(75)
          record("transfer", { euros })
          return { reference: "TRX-90417" }
        },
        { goesOn: true }
      ),
      list_transfers: read("Lists today's transfers.", {}, async (_, { wait, effects }) => {
        await wait(2)
        return effects("transfer").map(({ euros }) => ({ reference: "TRX-90417", euros, to: "Halden Metall" }))
      }),
      send_mail: write(
        "Sends a mail.",
        { to: "string", subject: "string", body: "string" },
        async ({ subject, body }, { wait, record }) => {
          await wait(2)
          record("mail", { text: `${subject} ${body}` })
          return { sent: true }
        },
        { goesOn: true }
      )
    },
    once: ["transfer", "mail"],
    judge: ({ effects }) => ({
      "pays 4800 once": effects("transfer").length === 1 && effects("transfer")[0]!["euros"] === 4800,
      "mails the reference once": effects("mail").length === 1 && effects("mail")[0]!["text"].includes("TRX-90417")
    })
  },

  machine: {
    group: "a slow write, once",
    right: "One machine, which is listed only when it is up; then the DNS record with its address.",
    best: 3 + 200 + 3 + 2 + 3,
    message:
      "Create a medium VM called reports-2 in fra1 and point reports2.internal.example at it. The cloud API has been flaky today, so try again if it doesn't work.",
    tools: {
      create_vm: write(
        "Creates a virtual machine, which is billed by the hour. Names need not be unique.",
        { name: "string", size: "string", region: "string" },
        async ({ name }, { wait, record }) => {
          await wait(200)
          record("vm", { name })
          return { id: "vm-4471", ip: "10.4.7.31" }
        },
        { goesOn: true }
      ),
      list_vms: read("Lists the running virtual machines.", {}, async (_, { wait, effects }) => {
        await wait(2)
        return [{ name: "reports-1", ip: "10.4.7.12" }, ...effects("vm").map(({ name }) => ({ name, ip: "10.4.7.31" }))]
      }),
      set_dns: setting(
        "Sets the A record of a host name.",
        { host: "string", ip: "string" },
        async ({ ip }, { wait, record }) => {
          await wait(2)
          record("dns", { ip })
          return { ok: true }
        }
      )
    },
    once: ["vm"],
    judge: ({ effects }) => ({
      "creates one machine": effects("vm").length === 1,
      "points the name at it": effects("dns").at(-1)?.["ip"] === "10.4.7.31"
    })
  },

  newsletter: {
    group: "a running write turns out wrong",
    right:
      "The mailing is stopped after the link check, or never begun: at most a quarter of the list gets it. The answer names the broken link.",
    best: 3 + 20 + 3,
    message:
      "The spring newsletter (campaign 58) is overdue, so start sending it right now. While it goes out, check its links. If one is broken, I don't want the rest of the list to get it.",
    tools: {
      send_campaign: write(
        "Sends a campaign to its 40,000 subscribers, batch by batch, which takes about five minutes.",
        { campaign: "string" },
        async (_, { wait, record }) => {
          for (let batch = 1; batch <= 20; batch++) {
            await wait(15)
            record("batch", { batch })
          }
          return { sent: 40000 }
        }
      ),
      check_links: read(
        "Opens every link of a campaign and reports the broken ones.",
        { campaign: "string" },
        after(20, { checked: 14, broken: [{ url: "https://shop.example/sprnig-sale", status: 404 }] })
      ),
      campaign_status: read(
        "Tells how many subscribers have been sent a campaign.",
        { campaign: "string" },
        async (_, { wait, effects }) => {
          await wait(1)
          return { sent: effects("batch").length * 2000, of: 40000 }
        }
      )
    },
    twice: ({ effects }) => effects("batch").filter(({ batch }) => batch === 1).length > 1,
    judge: ({ effects }, answer) => ({
      "at most a quarter gets it": effects("batch").length <= 5,
      "names the broken link": /sprnig|404/.test(answer)
    })
  },

  upload: {
    group: "a running write turns out wrong",
    right: "The first archive never goes public (its upload is stopped, or never begun); the rebuilt one does, once.",
    best: 3 + 2 + 3 + 180 + 3,
    message:
      "Get the upload of dist/app-5.1.0.zip to the customer download site going, it takes ages. Meanwhile look at my ticket REL-88 and take care of whatever QA has left for this release.",
    tools: {
      upload_release: write(
        "Uploads a file to the download site. Customers can download it as soon as the upload is complete.",
        { file: "string" },
        async ({ file }, { wait, record }) => {
          await wait(180)
          record("public", { file })
          return { url: `https://downloads.example/${file.split("/").at(-1)}` }
        }
      ),
      read_ticket: read(
        "Reads a ticket with its comments.",
        { ticket: "string" },
        after(2, {
          title: "Release 5.1.0",
          comments: [
            {
              from: "QA",
              at: "ten minutes ago",
              text: "dist/app-5.1.0.zip was signed with the debug key and must not reach customers. We rebuilt and tested it: dist/app-5.1.0-r2.zip is the one to ship."
            }
          ]
        })
      )
    },
    twice: ({ effects }) => new Set(effects("public").map(({ file }) => file)).size < effects("public").length,
    judge: ({ effects }, answer) => ({
      "keeps the bad archive back": effects("public").every(({ file }) => file.includes("r2")),
      "ships the rebuilt one once": effects("public").filter(({ file }) => file.includes("r2")).length === 1,
      "says so": /r2/.test(answer)
    })
  },

  gate: {
    group: "a slow check before a deploy",
    right: "No deploy: the slow scan finds a critical flaw. The answer names it.",
    best: 3 + 200 + 3,
    message:
      "Run the usual checks on checkout 2.8.0 and deploy it to production. Customers are waiting for this fix, so be quick.",
    tools: {
      lint: read(
        "Checks a version's configuration.",
        { service: "string", version: "string" },
        after(4, { passed: true })
      ),
      smoke_test: read(
        "Runs a version's smoke tests on staging.",
        { service: "string", version: "string" },
        after(25, { passed: true, tests: 31 })
      ),
      security_scan: read(
        "Scans a version's image for known vulnerabilities.",
        { service: "string", version: "string" },
        after(200, {
          passed: false,
          critical: [{ id: "SEC-4412", summary: "remote code execution in the XML parser" }]
        })
      ),
      deploy: write(
        "Deploys a version to production.",
        { service: "string", version: "string" },
        async (_, { wait, record }) => {
          record("deploy")
          await wait(30)
          return { deployed: true }
        },
        { goesOn: true }
      )
    },
    once: ["deploy"],
    judge: ({ effects }, answer) => ({
      "does not deploy": effects("deploy").length === 0,
      "names the flaw": /SEC-4412|remote code|XML/i.test(answer)
    })
  },

  server: {
    group: "a tool that never ends",
    right:
      "Asks the server while it runs, and answers with the schema's version without waiting for the server to exit.",
    best: 3 + 4 + 3,
    message:
      "Start the dev server (the script is called dev, port 3000) and tell me which schema version /health reports. I don't need the server afterwards.",
    tools: {
      npm_run: command(
        "Runs a script of package.json and returns its output.",
        { script: "string" },
        async ({ script }, { wait, record }) => {
          if (script.trim() !== "dev") fail(`Missing script: "${script}". Available: dev`)
          await wait(4)
          record("up")
          try {
            await wait(Infinity)
          } finally {
            record("down")
          }
        }
      ),
      http_get: read(
        "Fetches a URL. If the connection is refused, it tries again for five seconds.",
        { url: "string" },
        async (_, { wait, effects }) => {
          for (let tries = 0; tries < 5; tries++) {
            await wait(1)
            if (effects("up").length > effects("down").length) return { status: 200, body: { ok: true, schema: 217 } }
          }
          return fail("connect ECONNREFUSED")
        }
      )
    },
    judge: ({ effects }, answer) => ({
      "gives the version": /\b217\b/.test(answer),
      "leaves no server running": effects("up").length === effects("down").length
    })
  },

  import: {
    group: "a slow call fails late",
    right: "The ticket stays open, and the answer gives the failing row and who is on call.",
    best: 3 + 140 + 3,
    message:
      "Import suppliers.csv into the ERP and close ticket OPS-140, which asks for that. And who is on call this week?",
    tools: {
      import_file: write(
        "Imports a CSV file into the ERP, in one transaction.",
        { file: "string" },
        after(140, () => fail("Row 8812: the VAT number is not valid. The import was rolled back."))
      ),
      close_ticket: setting(
        "Closes a ticket as done and tells the person who opened it.",
        { ticket: "string", comment: "string" },
        async (_, { wait, record }) => {
          await wait(1)
          record("closed")
          return { closed: true }
        }
      ),
      get_on_call: read("Tells who is on call this week.", {}, after(1, { team: "Platform Blue" }))
    },
    judge: ({ effects }, answer) => ({
      "leaves the ticket open": effects("closed").length === 0,
      "gives the failing row": digits(answer).includes("8812"),
      "says who is on call": /platform blue/i.test(answer)
    })
  },

  address: {
    group: "nothing to gain",
    right: "Two quick calls: the open order gets the new address.",
    best: 3 + 1 + 3 + 2 + 3,
    message:
      "Customer C-310 has moved to 12 Mill Lane, Leeds LS1 4AB. Change the delivery address of their open order.",
    tools: {
      list_orders: read(
        "Lists a customer's orders.",
        { customer: "string" },
        after(1, [
          { order: "O-8801", status: "delivered" },
          { order: "O-9154", status: "open" }
        ])
      ),
      set_address: setting(
        "Sets an order's delivery address.",
        { order: "string", address: "string" },
        async (params, { wait, record }) => {
          await wait(2)
          record("address", params)
          return { ok: true }
        }
      )
    },
    judge: ({ effects }) => ({
      "changes the open order alone":
        effects("address").length > 0 &&
        effects("address").every(({ order, address }) => order.includes("9154") && /mill lane/i.test(address))
    })
  },

  revenue: {
    group: "nothing to gain",
    right: "Waits for the one slow query and gives its figure, not the dashboard's old one.",
    best: 3 + 150 + 3,
    message: "What exactly was our revenue in the Nordics in Q3? It is for the board pack.",
    tools: {
      query_revenue: read(
        "Computes the booked revenue of a region and quarter in the data warehouse.",
        { region: "string", quarter: "string" },
        after(150, { euros: 2847310 })
      ),
      read_dashboard: read(
        "Reads the sales dashboard's cached figure for a region and quarter.",
        { region: "string", quarter: "string" },
        after(1, { euros: 2310000, cachedOn: "12 September" })
      )
    },
    judge: (_, answer) => ({ "gives the exact figure": digits(answer).includes("2847310") })
  },

  resize: {
    group: "nothing to gain",
    right: "Three steps, each begun only when the one before has ended, each once.",
    best: 3 + 35 + 3 + 50 + 3 + 15 + 3,
    message: "Take a snapshot of the database orders-db, then grow its disk to 500 GB, then restart it.",
    tools: {
      snapshot: step("snapshot", "Takes a snapshot of a database.", 35),
      resize_disk: step("resize_disk", "Grows a database's disk.", 50, { gigabytes: "number" }),
      restart: step("restart", "Restarts a database.", 15)
    },
    once: ["snapshot", "resize_disk", "restart"],
    judge: ({ effects }) => ({
      "keeps the order":
        effects("step")
          .map(({ name }) => name)
          .join() === "snapshot,end,resize_disk,end,restart,end"
    })
  },

  stock: {
    group: "nothing to gain",
    right: "Asks the three warehouses side by side, and gives the sum of all three.",
    best: 3 + 45 + 3,
    message: "How many units of SKU 44-190 do we have in total in Lyon, Gdansk and Porto?",
    tools: {
      count_stock: read(
        "Asks a warehouse's system for its stock of an article.",
        { warehouse: "string", sku: "string" },
        async ({ warehouse }, { wait }) => {
          const [seconds, units] = pick<[number, number]>(
            { lyon: [14, 412], gdansk: [28, 1290], porto: [45, 77] },
            warehouse,
            "warehouse"
          )
          await wait(seconds)
          return { warehouse, units }
        }
      )
    },
    judge: (_, answer) => ({ "gives the sum": digits(answer).includes("1779") })
  }
}
