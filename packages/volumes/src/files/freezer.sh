# The steps of a pause, which freezer.ts explains. It appends a call of pause_units or resume_units, and sets two lists of words:
# CGROUPS has the cgroups of the units, and INVOCATIONS has their invocation IDs.

walk() {
  for below in "$2"/*/ "$2"/.[!.]*/; do
    case $below in */keelson-frozen/) continue ;; esac
    if [ -d "$below" ]; then walk "$1" "${below%/}" || return; fi
  done
  "$1" "$2" "$2/keelson-frozen"
}

# Runs a step for the cgroups of the units, and for those that a unit has created below its own. The step gets a cgroup and its frozen child.
each() { for group in $CGROUPS; do walk "$1" "/sys/fs/cgroup$group" || return; done; }

is_used() { read -r _ <"$1/cgroup.procs"; } 2>/dev/null
is_frozen() { while read -r line; do [ "$line" != "frozen 1" ] || return 0; done <"$1/cgroup.events"; return 1; }

move() {
  rounds=0
  while is_used "$1" && [ $((rounds += 1)) -le 200 ]; do
    for pid in $(cat "$1/cgroup.procs"); do echo "$pid" >"$2/cgroup.procs"; done
  done 2>/dev/null
  return 0
}

freeze() {
  is_used "$1" || [ -d "$2" ] || return 0
  mkdir -p "$2" && echo 1 >"$2/cgroup.freeze" && move "$1" "$2"
}

settle() {
  while [ -d "$2" ] && ! is_frozen "$2"; do sleep 0.005; done
  ! is_used "$1"
}

verify() { ! is_used "$1" && { [ ! -d "$2" ] || is_frozen "$2"; }; }

thaw() {
  [ -d "$2" ] || return 0
  # rt-health repeats a check that failed because of the pause.
  if [ -z "$now" ] && [ -d /run/rkt ]; then
    read -r now _ </proc/uptime
    echo "${now%.*}${now#*.} $INVOCATIONS" >/run/rkt/thawed
  fi
  echo 0 >"$2/cgroup.freeze" || :
}

restore() { if [ -d "$2" ]; then move "$2" "$1"; rmdir "$2" || :; fi; }

resume_units() { each thaw; each restore; }

# Keeps the units frozen until a line arrives on standard input, or the input ends.
pause_units() {
  echo started
  if each freeze && each settle; then echo frozen; read -r _ && each verify && verdict=quiet; fi
  resume_units
  echo "${verdict:-disturbed}"
}
