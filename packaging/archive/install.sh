#!/bin/sh
# ./install.sh           puts the programs, services, man pages and completions of this folder in place, as links to it. Replaces those
#                        of another version and restarts the services that run.
# ./install.sh --remove  takes them away again; settings (/etc/keelson) and data (/var/lib) stay
#
# The programs in usr/bin also run without it.
set -eu
here=$(dirname "$(readlink -f "$0")")
# Paths of all files and links that this script has made.
list=/usr/local/lib/keelson.files

fail() {
  echo "install.sh: $1" >&2
  exit 1
}

# place FILE: the path in the system for a file of this folder; empty if it stays here
place() {
  case $1 in
  usr/lib/keelson/* | usr/lib/rkt/* | usr/share/doc/* | usr/share/lintian/*) ;;
  usr/share/zsh/vendor-completions/*) echo "/usr/local/share/zsh/site-functions/${1##*/}" ;;
  etc/needrestart/*) echo "/$1" ;;
  usr/*) echo "/usr/local/${1#usr/}" ;;
  esac
}

# on_units COMMAND...: runs systemctl for the installed services and timers
on_units() {
  [ -d /run/systemd/system ] || return 0
  # Not etcd.service, which is another name of keelson-etcd.service, nor those that fleetd starts: they carry traffic during an upgrade.
  sed -n 's,^/usr/local/lib/systemd/system/\([^/]*\.\(service\|timer\)\)$,\1,p' "$list" | grep -vx -e etcd.service -e 'fleet-.*' |
    xargs systemctl "$@"
}

remove_files() {
  [ -e "$list" ] || return 0
  while read -r path; do
    rm -f "$path"
    case $path in *.d/* | */share/keelson/*) rmdir --ignore-fail-on-non-empty "${path%/*}" ;; esac
  done <"$list"
  rm "$list"
}

[ "$(id -u)" = 0 ] || fail "run it as root"
case ${1-} in
--remove)
  [ -e "$list" ] || fail "nothing is installed"
  # Both print what they stop.
  "$here/usr/lib/keelson/leave-fleet" || true
  "$here/usr/lib/keelson/stop-containers" || true
  on_units --quiet disable --now
  remove_files
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  echo "The programs are removed. Settings are left in /etc/keelson, volumes in /var/lib/rkt, and the data of etcd in /var/lib/keelson."
  exit
  ;;
'') ;;
*) fail "unknown argument $1: the only one is --remove" ;;
esac

case $here/ in
/home/* | /root/* | /tmp/* | /run/* | /var/tmp/*) fail "services cannot read $here: move this folder to /opt first" ;;
esac
[ ! -e /usr/lib/keelson ] || fail "the Debian packages of Keelson are installed: remove them first"
cd "$here"
files=$(find etc usr \( -type f -o -type l \) | sort)
for file in $files; do
  target=$(place "$file")
  if [ -n "$target" ] && [ -e "$target" ] && ! grep -qxF "$target" "$list" 2>/dev/null; then
    fail "$target exists: remove it first"
  fi
done
# Upstream's rkt has a directory there, in which ln would put the link.
if [ -e /usr/lib/rkt ] && ! { [ -L /usr/lib/rkt ] && grep -qxF /usr/lib/rkt "$list" 2>/dev/null; }; then
  fail "/usr/lib/rkt exists: remove it first"
fi

mkdir -p /etc/keelson
# Only a new installation: the clients of an existing one connect to 127.0.0.1:2379. --remove deletes the list, but keeps the data.
private=/usr/local/share/keelson/private-etcd.env
[ -e "$list" ] || [ -e /var/lib/keelson/etcd/member ] || ln -sfn $private /etc/keelson/private-etcd.env

remove_files
mkdir -p "${list%/*}"
for file in $files; do
  target=$(place "$file")
  [ -n "$target" ] || continue
  mkdir -p "${target%/*}"
  echo "$target" >>"$list"
  case $file in
  usr/lib/systemd/*)
    if [ -L "$file" ]; then
      cp -P "$file" "$target"
    else
      # Units name the programs of the Debian packages.
      sed "s,/usr/lib/keelson/,$here/usr/lib/keelson/,g; s,/usr/\(s\?bin\)/\(rkt\|keelson\),/usr/local/\1/\2,g" "$file" >"$target"
      [ ! -x "$file" ] || chmod 755 "$target"
    fi
    ;;
  *) ln -s "$here/$file" "$target" ;;
  esac
done
# rkt writes this path into the units of containers.
echo /usr/lib/rkt >>"$list"
ln -s "$here/usr/lib/rkt" /usr/lib/rkt

for file in etc/keelson/*; do [ -e "/$file" ] || cp "$file" "/$file"; done
# The files in volumes often have no protection of their own. An existing directory keeps its mode.
mkdir -p -m 0700 /var/lib/rkt/volumes /var/lib/rkt/projects || true
systemd-sysusers "$here"/usr/lib/sysusers.d/*.conf
if [ -d /run/systemd/system ]; then
  systemd-tmpfiles --create "$here"/usr/lib/tmpfiles.d/*.conf || true
  /usr/lib/rkt/rt-apparmor reload || true
  systemctl daemon-reload
  on_units try-restart
  ! systemctl --quiet is-enabled fleetd.service || "$here/usr/lib/keelson/warn-of-open-etcd" $private
fi
echo "The programs are in /usr/local/bin, their settings in /etc/keelson. To start a service: systemctl enable --now keelson-etcd"
