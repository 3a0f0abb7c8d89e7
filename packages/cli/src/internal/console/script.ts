/**
 * The script of the page. It asks for the view that the fragment names, again and again, and Idiomorph merges each into
 * the document. The server renders all HTML. A refresh never touches a form, the focus or what is unfolded.
 */
import { drafts } from "./drafts.ts"

/** Every request for data has this header. Under `toolscope ui`, its value is the secret. */
export const header = "x-toolscope-console"

/** A refusal names the inputs at fault in this header. */
export const fieldsHeader = "x-toolscope-fields"

/** The reader's time zone, for the days of a filter. */
export const zoneHeader = "x-toolscope-zone"

export const script = `(() => {
const app = document.getElementById("app"), notice = document.getElementById("notice")
let tag = "", shown, asked = 0, timer, fading, typing, isDown = false
${drafts}
// Links open in other tabs too, so the tabs share the last secret that has worked, unless the browser forbids storage.
const sharedSecret = () => { try { return localStorage.getItem("toolscope") ?? undefined } catch {} }
const shareSecret = () => { try { if (secret) localStorage.setItem("toolscope", secret) } catch {} }
let secret = sharedSecret()

const takeSecret = () => {
  // a header with other characters would make every request throw
  const given = new URLSearchParams(location.hash.slice(1)).get("secret")?.match(/^[A-Za-z0-9_-]{32}$/)?.[0]
  if (given) { secret = given; history.replaceState(null, "", location.pathname + location.search) }
}

const say = (text, kind = "") => {
  clearTimeout(fading)
  notice.textContent = text
  notice.className = kind
  if (kind === "") fading = setTimeout(() => notice.textContent = "", 4000)
}

const slowMillis = 6000, hopelessMillis = 20000

const ask = async (query, init, headers) => {
  const controller = new AbortController(), number = asked, isRefresh = init.method !== "POST"
  const reportDelay = () => {
    // a refresh that a later one has replaced must not cover the notice about a decision
    if (isRefresh && number !== asked) return
    isDown ||= isRefresh
    say("The console is slow to answer. This page may be out of date.", "failed")
  }
  const timers = [setTimeout(reportDelay, slowMillis), setTimeout(() => controller.abort(), hopelessMillis)]
  try {
    const address = location.origin + location.pathname + "?" + query
    const response = await fetch(address, { ...init, signal: controller.signal, redirect: "error", headers: { "${header}": secret ?? "1", "${zoneHeader}": Intl.DateTimeFormat().resolvedOptions().timeZone, ...headers } })
    return { status: response.status, headers: response.headers, text: await response.text() }
  } catch {
    const doubt = init.method === "POST" ? "Your decision may or may not have arrived. It is safe to send it again." : "This page may be out of date."
    return { status: 0, text: "The console does not answer, or your login has ended. " + doubt }
  } finally {
    timers.forEach(clearTimeout)
  }
}

/** For each view that was left: how far it was scrolled, and which calls were unfolded. */
const places = new Map()
const listPanes = () => [...app.querySelectorAll(".split>section")]

const rememberPlace = () => places.set(shown, {
  y: scrollY,
  tops: listPanes().map((pane) => pane.scrollTop),
  unfolded: [...app.querySelectorAll(".call[open]")].map(({ id }) => id)
})

const returnToPlace = (earlierPanes) => {
  const place = places.get(shown), focus = app.querySelector(".focus")
  if (place === undefined) return focus ? focus.scrollIntoView({ block: "center" }) : shown.includes("all=") || scrollTo(0, 0)
  for (const id of place.unfolded) document.getElementById(id)?.setAttribute("open", "")
  listPanes().forEach((pane, i) => earlierPanes.includes(pane) || (pane.scrollTop = place.tops[i]))
  scrollTo(0, place.y)
}

const focusOutcome = () => {
  const target = app.querySelector(".outcome") ?? app.querySelector("h1")
  target?.setAttribute("tabindex", "-1")
  target?.focus({ preventScroll: true })
}

const countControls = (form) => form.querySelectorAll("[name],button").length

const show = (query, html) => {
  const isNew = query !== shown, hadFocus = app.contains(document.activeElement)
  const earlierForms = [...document.forms], earlierPanes = listPanes()
  const isKept = (old, next) => old.nodeName === "FORM" && old.getAttribute("id") === next.getAttribute("id")
  if (isNew) rememberPlace()
  // a form that gains or loses a control is made anew, and gets its draft back
  const view = new DOMParser().parseFromString(html, "text/html")
  // this locale writes the year first. A time with a title, such as "just now", keeps its text
  for (const time of view.querySelectorAll("time[datetime]"))
    time[time.title ? "title" : "textContent"] = new Date(time.dateTime).toLocaleString("sv-SE", { timeZoneName: "short" })
  for (const old of earlierForms) {
    const next = view.getElementById(old.getAttribute("id"))
    if (next === null || countControls(next) !== countControls(old)) old.remove()
  }
  Idiomorph.morph(app, [...view.body.childNodes], { morphStyle: "innerHTML", callbacks: {
    beforeNodeMorphed: (old, next) => !isKept(old, next),
    beforeAttributeUpdated: (name, _, change) => name !== "tabindex" && (name !== "open" || (isNew && change !== "remove"))
  } })
  shown = query
  const lost = restoreDrafts(earlierForms)
  const reason = notice.className === "failed" ? notice.textContent : "This has changed meanwhile."
  if (lost !== "") say(reason + " What you typed was not sent:\\n" + lost, "unsent")
  document.title = (app.querySelector("h1") ?? app.querySelector("nav [aria-current=true]")).textContent + " · Toolscope"
  if (isNew) returnToPlace(earlierPanes)
  if (hadFocus && !app.contains(document.activeElement)) focusOutcome()
}

const refresh = async () => {
  clearTimeout(timer)
  const query = location.hash.slice(1), number = ++asked, began = performance.now(), isNew = query !== shown
  const answer = await ask(query, {}, isNew || tag === "" ? {} : { "if-none-match": tag })
  if (number !== asked) return
  if (answer.status === 401 && (sharedSecret() ?? secret) !== secret) { secret = sharedSecret(); return refresh() }
  const isGood = answer.status === 200 || answer.status === 304
  if (!isGood) say(answer.text, "failed")
  else if (isDown) say("")
  isDown = !isGood
  if (answer.status === 200) {
    shareSecret()
    tag = answer.headers.get("etag") ?? ""
    show(query, answer.text)
  } else if (!isGood && (isNew || answer.status === 401)) {
    // the forms of another entry must not pass for this one
    if (answer.status === 401) { app.replaceChildren(); shown = undefined } else app.querySelector(".detail")?.replaceChildren()
    tag = ""
  }
  // a slow view must not keep its server busy
  if (!document.hidden) timer = setTimeout(refresh, Math.max(1000, isGood ? 5 * (performance.now() - began) : 0))
}

const valuesOf = (form) => [...form.querySelectorAll("[name]")].map(({ name, value }) => [name, value])

const filter = (form) => {
  const entry = new URLSearchParams(location.hash.slice(1)).get("entry") ?? ""
  history.replaceState(null, "", "#" + new URLSearchParams([...valuesOf(form), ["entry", entry]].filter(([, value]) => value !== "")))
  refresh()
}

app.addEventListener("submit", async (event) => {
  event.preventDefault()
  const form = event.target, { entry } = form.dataset
  if (entry === undefined) return filter(form)
  const buttons = [...form.querySelectorAll("button[value]")], action = event.submitter.value, draft = drafts.get(entry)
  const body = JSON.stringify({ entry, action, form: Object.fromEntries(valuesOf(form)) })
  // A refresh may show the decision before its request has returned. A retry stores no note, so its draft stays unsent.
  const wasUnsent = draft?.isUnsent
  if (draft && action !== "retry") draft.isUnsent = false
  // a disabled button would drop the keyboard's focus
  focusOutcome()
  for (const button of buttons) button.disabled = true
  const { headers, status, text } = await ask("", { method: "POST", body }, { "content-type": "application/json" })
  for (const button of buttons) button.disabled = false
  if (draft && status !== 200) draft.isUnsent = wasUnsent
  const atFault = [...form.elements].filter(({ name }) => name && headers?.get("${fieldsHeader}")?.split(" ").includes(name))
  for (const field of form.elements) field.ariaInvalid = atFault.includes(field) ? "true" : null
  if (status !== 200) (atFault[0] ?? event.submitter).focus()
  isDown = false
  if (status === 200 && event.submitter.dataset.next) history.pushState(null, "", event.submitter.dataset.next)
  say(text, status === 200 ? "" : "failed")
  refresh()
})

app.addEventListener("input", ({ target }) => {
  const { form } = target
  clearTimeout(typing)
  if (form.matches(".filters")) return void (typing = setTimeout(filter, 200, form))
  saveDraft(target)
  target.ariaInvalid = null
  if (!isDown && !form.querySelector("[aria-invalid]")) say("")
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
  // A field of one line takes a line break only with Shift. Without that, Enter would change its value unseen.
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing && event.target.matches("textarea[data-one-line]")) event.preventDefault()
  if (event.target.matches("input,select,textarea")) return
  if (event.key === "/") { event.preventDefault(); return app.querySelector("[type=search]")?.focus() }
  if (event.key !== "j" && event.key !== "k") return
  const stops = [...app.querySelectorAll(".row,#session .call>summary")].filter((stop) => !stop.parentElement.parentElement.closest("details:not([open])"))
  const at = stops.indexOf(stops.includes(document.activeElement) ? document.activeElement : app.querySelector(".row[aria-current=true]"))
  const next = stops[event.key === "j" ? at + 1 : Math.max(0, at - 1)]
  next?.focus()
  if (next?.closest("#list")) next.click()
})

addEventListener("hashchange", () => {
  clearTimeout(typing)
  takeSecret()
  // reset the filters before the view arrives, because a person may type into them meanwhile
  const query = new URLSearchParams(location.hash.slice(1))
  for (const field of app.querySelectorAll(".filters [name]:not([type=hidden])")) field.value = query.get(field.name) ?? ""
  say("")
  refresh()
})
document.addEventListener("visibilitychange", () => document.hidden || refresh())
history.scrollRestoration = "manual"
takeSecret()
refresh()
})()`
