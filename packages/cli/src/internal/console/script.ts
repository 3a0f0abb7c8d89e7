/**
 * The script of the page. It asks for the view that the fragment names, again and again, and Idiomorph merges each into
 * the document. A refresh never touches a form, the focus or what is unfolded.
 */

/** Every request for data has this header. Under `toolscope ui`, its value is the secret. */
export const header = "x-toolscope-console"

export const script = `(() => {
const app = document.getElementById("app"), notice = document.getElementById("notice")
let secret, tag = "", shown, asked = 0, timer, fading, typing, isDown = false

const takeSecret = () => {
  // a header with other characters would make every request throw
  const given = new URLSearchParams(location.hash.slice(1)).get("secret")?.match(/^[A-Za-z0-9_-]{32}$/)?.[0]
  if (given) { secret = given; history.replaceState(null, "", location.pathname + location.search) }
  // links open in other tabs too, unless the browser forbids storage
  try { given ? localStorage.setItem("toolscope", given) : secret = localStorage.getItem("toolscope") ?? secret } catch {}
}

const say = (text, hasFailed) => {
  clearTimeout(fading)
  notice.textContent = text
  notice.className = hasFailed ? "failed" : ""
  if (!hasFailed) fading = setTimeout(() => notice.textContent = "", 4000)
}

const ask = async (query, init, headers) => {
  try {
    const address = location.origin + location.pathname + "?" + query
    const response = await fetch(address, { ...init, redirect: "error", headers: { "${header}": secret ?? "1", ...headers } })
    return { status: response.status, tag: response.headers.get("etag") ?? "", text: await response.text() }
  } catch {
    return { status: 0, text: "The console does not answer, or your login has ended. This page may be out of date." }
  }
}

const refresh = async () => {
  clearTimeout(timer)
  const query = location.hash.slice(1), number = ++asked, began = performance.now(), isNew = query !== shown
  const answer = await ask(query, {}, isNew || tag === "" ? {} : { "if-none-match": tag })
  if (number !== asked) return
  const isGood = answer.status === 200 || answer.status === 304
  if (!isGood) say(answer.text, true)
  else if (isDown) say("")
  isDown = !isGood
  if (answer.status === 200) {
    const isKept = (old, next) => old.nodeName === "FORM" && old.getAttribute("id") === next.getAttribute("id") &&
      old.getElementsByTagName("button").length === next.getElementsByTagName("button").length &&
      (!isNew || old.contains(document.activeElement))
    Idiomorph.morph(app, answer.text, { morphStyle: "innerHTML", callbacks: {
      beforeNodeMorphed: (old, next) => !isKept(old, next),
      beforeAttributeUpdated: (name, _, change) => name !== "open" || (isNew && change !== "remove")
    } })
    tag = answer.tag
    shown = query
    document.title = (app.querySelector("h1") ?? app.querySelector("nav [aria-current=true]")).textContent + " · Toolscope"
    if (isNew) app.querySelector(".focus")?.scrollIntoView({ block: "center" })
    if (isNew && !app.querySelector(".focus") && !query.includes("all=")) scrollTo(0, 0)
  } else if (isNew || answer.status === 401) {
    // the forms of another entry must not pass for this one
    if (answer.status === 401) { app.replaceChildren(); shown = undefined } else app.querySelector(".detail")?.replaceChildren()
    tag = ""
  }
  // a slow view must not keep its server busy
  if (!document.hidden) timer = setTimeout(refresh, Math.max(1000, 5 * (performance.now() - began)))
}

const valuesOf = (form) => [...form.querySelectorAll("[name]")].map(({ name, value }) => [name, value])

const filter = (form) => {
  history.replaceState(null, "", "#" + new URLSearchParams(valuesOf(form).filter(([, value]) => value !== "")))
  refresh()
}

app.addEventListener("submit", async (event) => {
  event.preventDefault()
  const form = event.target, { entry } = form.dataset
  if (entry === undefined) return filter(form)
  const buttons = [...form.querySelectorAll("button[value]")]
  const body = JSON.stringify({ entry, action: event.submitter.value, form: Object.fromEntries(valuesOf(form)) })
  for (const button of buttons) button.disabled = true
  const { status, text } = await ask("", { method: "POST", body }, { "content-type": "application/json" })
  for (const button of buttons) button.disabled = false
  say(text, status !== 200)
  refresh()
})

app.addEventListener("input", ({ target: { form } }) => {
  const approve = form.querySelector("[data-changed]")
  if (approve) approve.textContent = approve.dataset.changed
  clearTimeout(typing)
  if (form.matches(".filters")) typing = setTimeout(filter, 200, form)
})

app.addEventListener("click", ({ target }) => {
  if (!target.matches("[data-copy]")) return
  const key = target.previousElementSibling
  getSelection().selectAllChildren(key)
  navigator.clipboard?.writeText(key.textContent).then(() => say("Copied."), () => {})
})

addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return
  if (event.key === "Escape") return document.activeElement.blur()
  if (event.target.matches("input,select,textarea")) return
  if (event.key === "/") { event.preventDefault(); return app.querySelector("[type=search]")?.focus() }
  if (event.key !== "j" && event.key !== "k") return
  const stops = [...app.querySelectorAll(".row,#session .call>summary")].filter((stop) => !stop.parentElement.parentElement.closest("details:not([open])"))
  const at = stops.indexOf(stops.includes(document.activeElement) ? document.activeElement : app.querySelector(".row[aria-current=true]"))
  const next = stops[event.key === "j" ? at + 1 : Math.max(0, at - 1)]
  next?.focus()
  if (next?.closest("#list")) next.click()
})

addEventListener("hashchange", () => { clearTimeout(typing); takeSecret(); say(""); refresh() })
document.addEventListener("visibilitychange", () => document.hidden || refresh())
takeSecret()
refresh()
})()`
