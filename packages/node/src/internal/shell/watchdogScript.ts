/**
 * The script of the watchdog. macOS has bash 3.2 and a plain awk, so it uses nothing newer.
 *
 * Each line of its input replaces the last one. However we end, that input closes, and the script ends what the last line names:
 *
 * - `-GROUP` is a running command. A group is forgotten as soon as it is empty, because its number is free from then on.
 * - `PID:START` is a process that a command has left.
 * - `MARK:START:LEADER` is a command whose orphans must be found with `ps`.
 */

/** Which process table the script reads. Without one, it ends only groups. */
export type Source = "proc" | "ps" | "none"

/** A tool that restarts us may signal all our descendants, as nodemon does with SIGUSR2. */
const ignoredSignals = "HUP INT QUIT ABRT USR1 USR2 PIPE ALRM TERM TSTP XCPU XFSZ VTALRM PROF IO"

/**
 * Each command marks itself with its own value of an unused resource limit, "Max file locks", which its descendants inherit.
 * `$1` matches those values. `fields[19]` is a process's start time, which tells it from a later one with the same id.
 */
const findInProc = String.raw`local one stat fields
  for one in $(grep -lsE "^Max file locks +$1" /proc/[0-9]*/limits); do one=@{one#/proc/}; pids+=" @{one%/*}"; done
  for one in $named; do
    if [[ $one != -* ]] && read -r stat <"/proc/@{one%:*}/stat" && read -ra fields <<<"@{stat##*) }" && [[ @{fields[19]} == "@{one#*:}" ]]; then
      [[ "$pids " == *" @{one%:*} "* ]] || pids+=" @{one%:*}"
    fi
  done`

/**
 * This awk program finds a command's group, its descendants, and the younger orphans that have its mark in their variable
 * `TOOLSCOPE_SHELL`, as `family.ts` in the package `support` does. It prints each as `PID:START`. Its input is the names, a line `table`, the
 * processes with their arguments, a line `variables`, and the processes with their environments.
 */
const chooseMembers = String.raw`
$0 == "table" || $0 == "variables" { part = $0; next }
part == "" {
  if (split($0, name, ":") == 3) { since[name[1]] = name[2]; leader[name[1]] = name[3]; isLeader[name[3]] = 1 }
  else isNamed[$0] = 1
}
part == "table" && $4 !~ /^Z/ {
  parent[$1] = $2; group[$1] = $3; line[$1] = $0
  time = $8; gsub(":", "", time)
  start[$1] = sprintf("%d%02d%02d%s", $9, (index("JanFebMarAprMayJunJulAugSepOctNovDec", $6) + 2) / 3, $7, time)
}
part == "variables" && ($1 in start) {
  isOrphan = parent[$1] == 1 || parent[$1] == parent[self]
  isForeign = group[$1] != $1 && (group[$1] in start)
  if (isOrphan && !isForeign) for (mark in since) {
    isYounger = start[$1] + 0 > since[mark] + 0 || (start[$1] + 0 == since[mark] + 0 && $1 + 0 > leader[mark] + 0)
    if (isYounger && $0 ~ (" TOOLSCOPE_SHELL=[^ ]*" mark) && !index(line[$1], mark)) isMember[$1] = 1
  }
}
END {
  do {
    grows = 0
    for (pid in start) {
      if ((pid in isMember) && (group[pid] in isLeader) && !(("-" group[pid]) in isNamed)) grows = isNamed["-" group[pid]] = 1
      isRelative = (parent[pid] in isMember) || (group[pid] in isMember) || (("-" group[pid]) in isNamed)
      if (!(pid in isMember) && (isRelative || ((pid ":" start[pid]) in isNamed))) grows = isMember[pid] = 1
    }
  } while (grows)
  for (pid in isMember) print pid ":" start[pid]
}`

/** `$1` is `chooseMembers`. Adds each member to the names, so that it stays known after its parent has ended. Other systems refuse `-E`, and call it `e`. */
const findWithPs = String.raw`local one
  export PATH=/bin:/usr/bin:$PATH LC_ALL=C TZ=UTC
  for one in $({
    printf '%s\n' $named table
    ps -A -ww -o pid= -o ppid= -o pgid= -o state= -o lstart= -o command=
    echo variables
    ps -E -A -ww -o pid= -o command= || ps e -A -ww -o pid= -o command=
  } | awk -v self=$$ "$1"); do
    pids+=" @{one%:*}"
    [[ "$named " == *" $one "* ]] || named+=" $one"
  done`

const finders: Readonly<Record<Source, string>> = { proc: findInProc, ps: findWithPs, none: ":" }

/** The first `echo` tells us that the script now ignores those signals. `look` lists what still lives, and fails if nothing does. */
const scriptOf = (source: Source): string =>
  String.raw`trap '' ${ignoredSignals}
echo
while read -r line; do named=$line; done
find_pids() {
  ${finders[source]}
}
look() {
  local one rest=
  pids= groups=
  for one in $named; do
    if [[ $one == -* ]]; then kill -0 -- "$one" || continue; groups+=" $one"; fi
    rest+=" $one"
  done
  named=$rest
  find_pids "$1"
  [[ $pids$groups ]]
}
look "$1" || exit
kill -s TERM -- @{pids:-$groups}
kill -s CONT -- $pids $groups
for _ in {1..6}; do sleep 0.25; look "$1" || exit; done
for _ in {1..20}; do kill -s KILL -- $pids $groups; sleep 0.05; look "$1" || exit; done`.replaceAll("@{", "${")

/** The arguments of bash. `limitPattern` matches the limits of our commands. */
export const argumentsOfWatchdog = (source: Source, limitPattern: string): ReadonlyArray<string> => [
  "--norc",
  "-c",
  scriptOf(source),
  "toolscope-watchdog",
  source === "ps" ? chooseMembers : limitPattern
]
