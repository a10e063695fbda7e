#!/bin/sh
# What the services and the server's job do with their files. A write may fail, which the next listing shows.
#
#   files.sh fill WRITER PATH...          writes the files that never change again
#   files.sh write WRITER ROUND PATH...   adds a file, changes one, and deletes that of the round before
#   files.sh list PATH...                 prints lines with a key, a tab and a value
exec 2>/dev/null

fill() {
  [ -d "$1" ] || return
  rm -f "$1/obsolete"
  mkdir -p "$1/kept-$writer/empty"
  cd "$1/kept-$writer" || return
  echo upload >upload
  echo secret >secret
  echo shared >shared
  chmod 600 secret
  chmod 664 shared
  ln -sf upload link
  ln -f upload hard-link
  touch -d @1700000000 upload secret shared
}

write() {
  if [ -d "$1" ]; then
    echo "job" >"$1/$writer-round-$round"
    echo "round-$round" >"$1/$writer-state"
    rm -f "$1/$writer-round-$((round - 1))"
  elif [ -r "$1" ]; then
    # A mounted file must be changed in place. Each writer has one line in it.
    lines=$({ grep -v "^$writer " "$1"; echo "$writer round-$round"; } | sort)
    echo "$lines" >"$1"
  fi
}

list() {
  tab=$(printf '\t')
  echo "identity$tab$(id -u):$(id -G)"
  [ $# -gt 0 ] || return
  stat -c "%n (disk)$tab%d" "$@"
  find "$@" -exec stat -c "%n$tab%A %u:%g" {} +
  find "$@" -type f -path '*/kept-*' -exec stat -c "%n (time and links)$tab%Y %h" {} +
  find "$@" -type f -exec grep -H '' {} + | sed "s/:/ (content)$tab/"
}

action=$1
shift
case $action in
  fill)
    writer=$1
    shift
    for path; do fill "$path"; done
    ;;
  write)
    writer=$1
    round=$2
    shift 2
    for path; do write "$path"; done
    ;;
  list) list "$@" ;;
esac
exit 0
