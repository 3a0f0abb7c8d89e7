/**
 * The script of the page: choose an event, filter by outcome, zoom. The page is complete without it.
 *
 * It reads what the page shows, and writes text only, so the words of tools stay harmless.
 */
export const script = `
const all = (selector, root = document) => [...root.querySelectorAll(selector)]
const hidden = new Set()
for (const button of all("button[data-o]"))
  button.onclick = () => {
    const { o } = button.dataset
    const isShown = hidden.delete(o)
    if (!isShown) hidden.add(o)
    button.setAttribute("aria-pressed", isShown)
    for (const each of all("[data-o]:not(button)")) each.classList.toggle("off", hidden.has(each.dataset.o))
  }
for (const section of all("section")) {
  const [picture, area, said, scroll] = ["figure", ".zoom", "output", "[type=range]"].map((each) => section.querySelector(each))
  const rows = all("g[data-o]", area).map((row) => all("title", row).map((title) => title.parentNode))
  let [row, column, zoom, chosen] = [-1, -1, 1, undefined]
  const show = () => {
    scroll.disabled = zoom === 1
    area.setAttribute("width", zoom * 100 + "%")
    area.setAttribute("x", -scroll.value * (zoom - 1) + "%")
  }
  const zoomTo = (next) => {
    zoom = Math.min(64, Math.max(1, next))
    show()
  }
  const choose = (event) => {
    chosen?.classList.remove("chosen")
    chosen = event
    said.textContent = event?.querySelector("title").textContent ?? ""
    if (event === undefined) return
    event.classList.add("chosen")
    row = rows.findIndex((each) => each.includes(event))
    column = rows[row]?.indexOf(event) ?? -1
    const name = event.closest("[data-name]")?.dataset.name
    if (name !== undefined) said.textContent = name + ": " + said.textContent
    const { top, bottom } = event.getBoundingClientRect()
    if (top < 0 || bottom > innerHeight - said.offsetHeight) scrollBy(0, top - innerHeight / 2)
    if (zoom === 1) return
    const at = parseFloat(event.getAttribute("x") ?? event.getAttribute("x1"))
    scroll.value = Math.min(100, Math.max(0, ((at * zoom - 50) / (zoom - 1))))
    show()
  }
  const move = (down, right) => {
    for (let next = row + down; next >= 0 && next < rows.length; next += down) {
      const events = rows[next].filter((event) => event.closest(".off") === null)
      const at = down === 0 ? column + right : Math.min(Math.max(column, 0), events.length - 1)
      if (events[at] !== undefined) return choose(events[at])
      if (down === 0) return
    }
  }
  const keys = {
    ArrowLeft: () => move(0, -1),
    ArrowRight: () => (row < 0 ? move(1, 0) : move(0, 1)),
    ArrowUp: () => move(-1, 0),
    ArrowDown: () => move(1, 0),
    "+": () => zoomTo(zoom * 2),
    "=": () => zoomTo(zoom * 2),
    "-": () => zoomTo(zoom / 2),
    0: () => zoomTo(1),
    Escape: () => choose()
  }
  picture.onkeydown = (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || !(event.key in keys)) return
    event.preventDefault()
    keys[event.key]()
  }
  picture.onclick = ({ target }) => {
    const event = target.closest(".zoom *:has(> title)")
    choose(event ?? undefined)
  }
  scroll.oninput = show
  for (const button of all("button[data-zoom]", section)) button.onclick = () => zoomTo(zoom * button.dataset.zoom)
}
for (const tools of all("[hidden]")) tools.hidden = false
`
