// A request as a workflow of DBOS, with one step for each write.
import { DBOS } from "@dbos-inc/dbos-sdk"

const launch = (name, systemDatabaseUrl) => {
  DBOS.setConfig({ name, systemDatabaseUrl, logLevel: "error", runAdminServer: false, enableOTLP: false })
  return DBOS.launch()
}

export const openDbos = async (systemDatabaseUrl, write) => {
  const steps = (writes) =>
    Promise.allSettled(Array.from({ length: writes }, () => DBOS.runStep(write, { name: "write" })))
  const workflow = DBOS.registerWorkflow(steps, { name: "request" })
  await launch("trips", systemDatabaseUrl)
  return { serve: (writes) => workflow(writes), [Symbol.asyncDispose]: () => DBOS.shutdown() }
}

// The two jobs of `../finishingWorker.ts`.
export const openDbosJobs = async (systemDatabaseUrl, write, writeAfterApproval) => {
  const call = (number) => DBOS.runStep(async () => write(number), { name: "write" })
  const five = DBOS.registerWorkflow(
    async () => {
      let number = 0
      for (let i = 0; i < 5; i++) number = await call(number)
      return number
    },
    { name: "five" }
  )
  const approval = DBOS.registerWorkflow(
    async () => {
      await call(0)
      if (await DBOS.recv("yes")) await DBOS.runStep(async () => writeAfterApproval(), { name: "pay" })
    },
    { name: "approval" }
  )
  await launch("jobs", systemDatabaseUrl)
  return {
    runFiveCalls: (id) => DBOS.withNextWorkflowID(id, () => five(id)),
    startApproval: async (workflowID) => {
      await DBOS.startWorkflow(approval, { workflowID })(workflowID)
      return () => DBOS.send(workflowID, true, "yes")
    }
  }
}

// The jobs of `../waitsWorker.ts`.
export const openDbosWaits = async (systemDatabaseUrl, write) => {
  const call = (id) => DBOS.runStep(async () => write(id), { name: "write" })
  const listener = DBOS.registerWorkflow((id) => DBOS.recv("go", 3_600).then(() => call(id)), { name: "listener" })
  const sleeper = DBOS.registerWorkflow((id) => call(id).then(() => DBOS.sleep(30 * 86_400_000)), { name: "sleeper" })
  const child = DBOS.registerWorkflow(call, { name: "child" })
  // a replay needs a fixed order of the starts, so the children run in batches
  const parent = DBOS.registerWorkflow(
    async (ids) => {
      for (let i = 0; i < ids.length; i += 5) await Promise.allSettled(ids.slice(i, i + 5).map((id) => child(id)))
    },
    { name: "parent" }
  )
  await launch("waits", systemDatabaseUrl)
  return {
    startListener: async (workflowID) => {
      await DBOS.startWorkflow(listener, { workflowID })(workflowID)
      return () => DBOS.send(workflowID, true, "go")
    },
    startSleeper: (workflowID) => DBOS.startWorkflow(sleeper, { workflowID })(workflowID),
    runParent: (ids) => parent(ids)
  }
}

// The `App` of `../ratiosApps.ts`.
export const openDbosApp = async (systemDatabaseUrl, write) => {
  const call = (id) => DBOS.runStep(() => write(id), { name: "write" })
  const code = {
    calls: async ({ count, id }) => {
      for (let i = 0; i < count; i++) await call(`${id}/${i}`)
    },
    listener: async ({ count, id, isFollowed }) => {
      for (let i = 0; i < count; i++) {
        await DBOS.recv("go", 3_600)
        const value = await call(`${id}/${i}`)
        if (isFollowed) await DBOS.writeStream("progress", value)
      }
      if (isFollowed) await DBOS.closeStream("progress")
    },
    // a replay needs a fixed order of the starts, so the children run in batches
    parent: async ({ count, id }) => {
      const runChild = (number) => workflows.calls.call(undefined, { id: `${id}:${number}`, count: 1 })
      for (let i = 0; i < count; i += 5) await Promise.all([i, i + 1, i + 2, i + 3, i + 4].map(runChild))
    },
    queued: ({ id }) => call(`${id}/0`)
  }
  const workflows = Object.fromEntries(
    Object.entries(code).map(([name, body]) => [name, DBOS.registerWorkflow(body, { name })])
  )
  await launch("ratios", systemDatabaseUrl)
  const start = (name, input) =>
    DBOS.startWorkflow(workflows[name], { workflowID: input.id, ...(name === "queued" && { queueName: "one" }) })(input)
  return {
    run: (name, input) => DBOS.withNextWorkflowID(input.id, () => workflows[name].call(undefined, input)),
    start,
    signal: (id, number) => DBOS.send(id, true, "go", `${id} ${number}`),
    startApproval: async (id) => {
      await start("listener", { id, count: 1 })
      return () => DBOS.send(id, true, "go")
    },
    follow: async (id, onResult) => {
      for await (const value of DBOS.readStream(id, "progress")) onResult(value)
    },
    countPage: async (limit) =>
      (await DBOS.listWorkflows({ workflowName: "calls", status: "SUCCESS", limit, sortDesc: true })).length,
    // by default, DBOS starts one job of such a queue in a second
    prepareQueue: () => DBOS.registerQueue("one", { concurrency: 1, minPollingIntervalMs: 20 })
  }
}
