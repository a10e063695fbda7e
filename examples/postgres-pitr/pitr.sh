#!/usr/bin/env bash
# Point-in-time recovery for the official PostgreSQL images, 14 and later. Keelson's manual explains it in guides/database.md.
# Every machine has this script as /usr/share/keelson/postgres-pitr/pitr.sh. A new release must still replay the logs of earlier ones.
#
#   pitr.sh [COMMAND]   The entrypoint. Replays the log if Keelson asks for that, and then runs docker-entrypoint.sh with archiving turned on.
#   pitr.sh flush       For BackupLogCommand. Returns when all commits so far are in the log volume.
#
# PostgreSQL writes its log in segments of 16 MB. Each is archived as LOG/DATABASE_ID/FIRST_16_DIGITS/NAME.zst, and Keelson deletes the old ones.
set -euo pipefail
shopt -s nullglob inherit_errexit

LOG=${PITR_LOG:-/log}
# Keelson writes this file when it restores the log. Its first line is "until=end", or a time such as "until=2027-01-31T17:30:00.000Z".
REQUEST=$LOG/keelson-replay
# This file allows Keelson to delete old files in the volume, and is itself never deleted. So it also names the last segment that was flushed.
MARKER=$LOG/keelson-log
# Keelson does not back up names that end in .tmp.
SCRATCH=$LOG/replay.tmp
SELF=$(realpath "$0")
FLUSH_SECONDS=30

say() { echo "pitr: $*" >&2; }
fail() {
  say "$@"
  exit 1
}

# Prints a field of the database's control file.
read_control() { LC_ALL=C pg_controldata "$PGDATA" | sed -n "s/^$1: *//p"; }

# Each initdb chooses a new identifier, so the logs of two databases never mix.
locate_archive() { echo "$LOG/$(read_control 'Database system identifier')"; }
locate_file() { echo "$(locate_archive)/${1:0:16}/$1.zst"; }

# --- Archiving ---

# PostgreSQL's archive_command. PostgreSQL deletes the file when this succeeds, so the copy must be on the disk by then.
archive() {
  local source=$1 file
  file=$(locate_file "${source##*/}")
  mkdir -p "${file%/*}"
  # After a crash, PostgreSQL may archive a file again.
  if ! { [[ -e $file ]] && zstd -dcq "$file" | cmp -s - "$source"; }; then
    zstd -cq <"$source" >"$file.tmp"
    sync "$file.tmp"
    # The other file is damaged, or is from another copy of this database. It must not stop the archiving for ever.
    if [[ -e $file ]]; then mv "$file" "$file.replaced-$(date +%s)"; fi
    mv "$file.tmp" "$file"
  fi
  sync "${file%/*}" "${file%/*/*}" "$LOG"
}

# Waits until PostgreSQL has archived the segments that are complete now.
await_archiver() {
  local marker
  for marker in "$PGDATA"/pg_wal/archive_status/*.ready; do
    while [[ -e $marker ]]; do
      ((SECONDS < FLUSH_SECONDS)) ||
        fail "archiving is stalled: $(basename "$marker" .ready) has not reached $LOG after $FLUSH_SECONDS s." \
          "New commits are not backed up, and the log will fill the disk. The service's output has the cause"
      sleep 0.1
    done
  done
}

# The lock file knows the port and the socket, whatever flags the server has.
find_server() {
  local lines
  [[ -e $PGDATA/postmaster.pid ]] && mapfile -t lines <"$PGDATA/postmaster.pid" &&
    export PGPORT=${lines[3]:-} PGHOST=${lines[4]:-localhost} && pg_isready -q
}

# Only a flush may write the marker. Otherwise, a backup that is under way could store it without the segment that it names.
record_flushed_segment() {
  echo "$(read_control 'Database system identifier') $1" >"$MARKER.$$.tmp"
  sync "$MARKER.$$.tmp"
  mv "$MARKER.$$.tmp" "$MARKER"
}

flush() {
  local state segment last_state=$LOG/flushed.tmp
  # If this shell ended before its children, PostgreSQL would inherit them as process 1, and take their death for a crash.
  trap 'exit 1' INT TERM
  unset PGHOSTADDR
  export PGDATABASE=postgres
  until find_server; do
    ((SECONDS < FLUSH_SECONDS)) || fail "PostgreSQL does not accept connections, so its last commits may not be archived"
    sleep 1
  done
  # The snapshot changes whenever a transaction that has written something ends.
  state=$(exec psql -XAtwc "SELECT pg_postmaster_start_time(), pg_current_snapshot() WHERE current_setting('archive_command') LIKE '%$SELF%'")
  [[ $state ]] || fail "PostgreSQL does not archive its log. Make $SELF the entrypoint, and let the command begin with postgres"
  # While archiving is stalled, each switch would waste a segment of disk space.
  await_archiver
  if [[ -s $MARKER && -e $last_state && $(<"$last_state") == "$state" ]]; then return; fi
  # The switch may return a position in the header of the next segment, which has 40 bytes.
  segment=$(exec psql -XAtwc 'SELECT pg_walfile_name(pg_switch_wal() - 41)')
  await_archiver
  record_flushed_segment "$segment"
  echo "$state" >"$last_state"
}

# --- Recovery ---

# PostgreSQL's restore_command. A missing or damaged segment keeps the replay from reaching its target, which is an error.
restore() {
  local file
  file=$(locate_file "$1")
  [[ -e $file ]] && zstd -dcq "$file" >"$2" && create_tablespaces "$1" "$2"
}

# The log has CREATE TABLESPACE, but not the mkdir before it. The arguments are the name and the path of a segment.
create_tablespaces() {
  local directory
  [[ $1 =~ ^[0-9A-F]{24}$ ]] || return 0
  ln -sf "$(realpath "$2")" "$SCRATCH/$1"
  while read -r directory; do
    mkdir -p "$directory" || say "create $directory for the user postgres, because the log puts a tablespace there"
  done < <(pg_waldump --rmgr=Tablespace "$SCRATCH/$1" 2>/dev/null | sed -n 's/.*desc: CREATE [0-9]* "\(.*\)"$/\1/p')
  rm "$SCRATCH/$1"
}

# Prints the archived segments that the database may lack: those of the newest timeline, from its last checkpoint on.
list_segments() {
  local files file first newest
  files=("$(locate_archive)"/*/????????????????????????.zst)
  ((${#files[@]} > 0)) || return 0
  first=$(read_control "Latest checkpoint's REDO WAL file")
  newest=${files[-1]##*/}
  for file in "${files[@]}"; do
    if [[ ${file##*/} == "${newest:0:8}"* && ! ${file##*/} < $first ]]; then echo "$file"; fi
  done
}

# Prints the records of consecutive archived segments, one on each line. The first argument is empty, or a flag for pg_waldump.
read_records() {
  local file names=()
  rm -f "$SCRATCH"/0*
  for file in "${@:2}"; do
    names+=("$(basename "$file" .zst)")
    zstd -dcq "$file" >"$SCRATCH/${names[-1]}" || return 2
  done
  TZ=UTC pg_waldump --path="$SCRATCH" ${1:+"$1"} "${names[0]}" "${names[-1]}"
}

# Succeeds if segments can be unpacked, but contain no whole record. One record can fill up to 64 of them.
is_inside_record() {
  local status=0
  read_records --limit=1 "$@" >/dev/null 2>&1 || status=$?
  ((status == 1 && $# <= 65))
}

# Prints the position of a record in the log.
read_position() { [[ $1 =~ lsn:\ ([0-9A-F]+/[0-9A-F]+) ]] && echo "${BASH_REMATCH[1]}"; }

# Succeeds if the database's own log contains a record of a timeline.
has_record() {
  local record=$1 timeline=$2 position file
  position=$(read_position "$record")
  printf -v file '%s/pg_wal/%s%08X%08X' "$PGDATA" "$timeline" "0x${position%/*}" $((0x${position#*/} / $(read_control 'Bytes per WAL segment')))
  [[ -e $file && $(TZ=UTC pg_waldump --start="$position" --limit=1 "$file" 2>/dev/null) == "$record" ]]
}

# Prints the last segment that was flushed, unless the database has all of it. The script of Keelson 0.6.0 left the marker empty.
find_needed_segment() {
  local identifier segment status=$PGDATA/pg_wal/archive_status
  [[ -s $MARKER ]] || return 0
  read -r identifier segment <"$MARKER"
  if [[ $identifier != "$(read_control 'Database system identifier')" ]]; then return; fi
  if [[ $segment < $(read_control "Latest checkpoint's REDO WAL file") ]]; then return; fi
  if [[ -e $status/$segment.ready || -e $status/$segment.done ]]; then return; fi
  echo "$segment"
}

# Fails if the end of the log has been deleted. The segments alone cannot show that, because an idle database writes none.
require_end_of_log() {
  local needed remedy="so commits may be missing and PostgreSQL is not started. Undo the restore, or choose an earlier time"
  [[ -e $MARKER || $(list_segments) ]] || fail "the files in $LOG have been deleted, $remedy"
  needed=$(find_needed_segment)
  [[ ! $needed || -e $(locate_file "$needed") ]] || fail "the segment $needed has been deleted from $LOG, $remedy"
}

# Finds the last transaction that had ended at a time, and prints "POSITION IS_INCLUDED TIMELINE". Prints nothing if the database has it already.
#
# PostgreSQL's own recovery_target_time does not fit. It fails if nothing was committed later, and cannot tell that from a gap in the log. It also
# goes on until the next commit, by which time DROP DATABASE has deleted its files.
choose_target() {
  local until=$1 segments file earlier=() later=() window=() record is_included=on is_intact found='' timeline
  segments=$(list_segments)
  if [[ ! $segments ]]; then
    require_end_of_log
    return
  fi
  if [[ $until != end ]]; then
    until=${until/T/ }
    TZ=UTC touch -d "${until:0:19}" "$SCRATCH/limit"
  fi
  # A segment that was archived before the time is needed as a whole. Only the later ones have to be searched.
  while read -r file; do
    if ((${#later[@]} == 0)) && [[ $until == end || $file -ot $SCRATCH/limit ]]; then earlier+=("$file"); else later+=("$file"); fi
  done <<<"$segments"
  while ((${#earlier[@]} > 1)) && is_inside_record "${earlier[-1]}"; do
    later=("${earlier[-1]}" "${later[@]}")
    unset 'earlier[-1]'
  done
  timeline=$(basename "${segments##*$'\n'}" | cut -c 1-8)
  if ((${#earlier[@]} > 0)); then
    window=("${earlier[-1]}")
    record=$(read_records '' "${earlier[-1]}" | tail -n 1) || fail "${earlier[-1]} is damaged"
  else
    # Even if no commit is needed, the replay has to prove that nothing is missing before this segment.
    record=$(read_records --limit=1 "${later[0]}") || fail "${later[0]} is damaged"
    is_included=off
  fi
  for file in "${later[@]}"; do
    # A record can begin in an earlier segment.
    window+=("$file")
    is_intact=yes
    read_records --rmgr=Transaction "${window[@]}" >"$SCRATCH/records" || is_intact=
    found=$(awk -v limit="${until%Z}" '
      match($0, /[0-9]+-[0-9]+-[0-9]+ [0-9:]+\.[0-9]+ UTC/) {
        if (substr($0, RSTART, 23) > limit) { is_complete = 1; exit }
        last = $0
      }
      END { print (is_complete ? "+" : "-") last }' "$SCRATCH/records")
    if [[ ${found:1} ]]; then record=${found:1} is_included=on; fi
    if [[ $found == +* ]]; then break; fi
    if [[ ! $is_intact && $file != "${later[-1]}" ]] && is_inside_record "${window[@]}"; then continue; fi
    [[ $is_intact ]] || fail "$file is damaged, or the segment before it is missing"
    window=("$file")
  done
  # Only a commit after the time proves that the rest of the log is not needed.
  if [[ $found != +* ]]; then require_end_of_log; fi
  has_record "$record" "$timeline" || echo "$(read_position "$record") $is_included $((16#$timeline))"
}

# At the end of a recovery, PostgreSQL writes a checkpoint on a new timeline.
has_left_timeline() { (($(read_control "Latest checkpoint's TimeLineID") > $1)); }

# Replays the log up to a target, in a server that no client can reach. The settings are only flags, so no later start or backup inherits them.
replay() {
  local position=$1 is_included=$2 timeline=$3 server prepared
  shift 3
  if has_left_timeline "$timeline"; then return; fi
  # The limit may have been raised after the backup, and the log does not bring that setting back.
  prepared=$(read_setting max_prepared_transactions "$@")
  touch "$PGDATA/recovery.signal"
  # Other tools leave their recovery settings in the configuration. They must be cleared before the target is set.
  "$@" -c listen_addresses= -c unix_socket_directories="$SCRATCH" -c hot_standby=off -c logging_collector=off \
    -c recovery_target= -c recovery_target_name= -c recovery_target_time= -c recovery_target_xid= \
    -c recovery_min_apply_delay=0 -c recovery_end_command= -c archive_cleanup_command= \
    -c archive_mode=on -c archive_command= -c max_prepared_transactions=$((prepared + 1000)) \
    -c restore_command="bash '$SELF' restore %f %p" -c recovery_target_lsn="$position" -c recovery_target_inclusive="$is_included" \
    -c recovery_target_timeline="$timeline" -c recovery_target_action=promote &
  server=$!
  trap 'kill -INT "$server"; wait "$server"; exit 1' INT TERM
  until has_left_timeline "$timeline"; do
    kill -0 "$server" 2>/dev/null ||
      fail "the replay has failed, so PostgreSQL is not started. The lines above have the cause. Undo the restore, or choose an earlier time"
    sleep 0.2
  done
  kill -INT "$server"
  wait "$server"
  trap - INT TERM
}

obey_request() {
  local until target
  until=$(sed -n 's/^until=//p' "$REQUEST")
  [[ $until =~ ^(end|[0-9-]{10}T[0-9:]{8}\.[0-9]{3}Z)$ ]] || fail "$REQUEST does not name a time"
  say "replaying the log until ${until/#end/its end}"
  # An interrupted replay has changed the database's own log, so the target is chosen only once.
  target=$(sed -n 's/^target=//p' "$REQUEST")
  if [[ ! $target ]]; then
    target=$(choose_target "$until")
    printf 'until=%s\ntarget=%s\n' "$until" "$target" >"$SCRATCH/request"
    sync "$SCRATCH/request"
    mv "$SCRATCH/request" "$REQUEST"
    sync "$LOG"
  fi
  # shellcheck disable=SC2086 # The target has three words.
  if [[ $target ]]; then replay $target "$@"; fi
  rm "$REQUEST"
  sync "$LOG"
  if [[ $target ]]; then say "the replay is complete"; else say "the log has nothing to add to the backup"; fi
}

# Tells Keelson that the log no longer continues the earlier backups of the database, so that it makes a new one.
begin_history() {
  rm -f "$LOG"/keelson-history-*
  touch "$LOG/keelson-history-$(date +%s)-$RANDOM"
  sync "$LOG"
}

# No replay gets past a server that has run without this script, or past pg_resetwal, which leaves the level "minimal".
has_gap() {
  local options=$PGDATA/postmaster.opts
  [[ $(read_control 'wal_level setting') == minimal || ! -e $options || $(<"$options") != *"' archive %p"* ]]
}

# An older copy of a database, such as an imported one, writes other segments under the same names. It needs an archive of its own.
set_aside_foreign_log() {
  local newest record directory
  newest=$(list_segments | tail -n 1)
  [[ $newest ]] || return 0
  # A damaged archive must not keep the database from starting.
  record=$(read_records '' "$newest" | tail -n 1) || return 0
  if has_record "$record" "$(basename "$newest" | cut -c 1-8)"; then return; fi
  directory=$(locate_archive)
  say "$directory has changes that this database lacks, so a new archive begins"
  begin_history
  mv "$directory" "$directory.replaced-$(date +%s)"
  sync "$LOG"
}

# Everything that happens to an existing database before its server starts. The arguments are the server's command.
prepare() {
  rm -rf "$SCRATCH"
  mkdir -m 700 "$SCRATCH"
  # PostgreSQL refuses a directory that others can read. The image's entrypoint corrects that too, but runs after the replay.
  chmod 00700 "$PGDATA" || :
  if [[ -e $REQUEST ]]; then obey_request "$@"; fi
  set_aside_foreign_log
  if has_gap; then begin_history; fi
  # After an import or a restore, the marker may name a segment of an abandoned history.
  if [[ $(find_needed_segment) ]]; then : >"$MARKER"; fi
  rm -rf "$SCRATCH"
}

# --- The entrypoint ---

# The container starts as root unless it has a user of its own. Older Alpine images have su-exec in place of gosu.
AS_POSTGRES=()
if ((EUID == 0)); then AS_POSTGRES=("$(command -v gosu || echo su-exec)" postgres); fi

# Prints a setting of the server whose command follows. Prints nothing if there is no configuration yet, or this version lacks the setting.
read_setting() { "${AS_POSTGRES[@]}" postgres -C "$1" "${@:3}" 2>/dev/null || :; }

# The flags of this script override the configuration files, which would end the archiving that a database does by itself.
check_own_archiving() {
  local own problem
  [[ $(read_setting archive_mode "$@") == @(on|always) ]] || return 0
  own=$(read_setting archive_command "$@")$(read_setting archive_library "$@")
  [[ $own ]] || return 0
  problem="PostgreSQL's configuration has its own archive_command or archive_library, which cannot be combined with $SELF"
  # A database that already runs with this script must not stay down after a reboot.
  [[ -e $MARKER ]] || fail "$problem. Remove that setting, or add -c archive_mode=off to the command to give up that archive"
  say "$problem. Remove that setting"
}

start() {
  local child
  # An entrypoint in a Compose file also resets the image's command.
  if [[ $# == 0 || $1 == -* ]]; then set -- postgres "$@"; fi
  if [[ $1 != postgres ]]; then
    [[ ! -e $REQUEST ]] || fail "the log can only be replayed if the command begins with postgres"
    exec docker-entrypoint.sh "$@"
  fi
  [[ $* != *archive[_-]@(command|library)* ]] || fail "remove the archive settings from the command, because $SELF sets its own"
  [[ -d $LOG ]] || fail "$LOG does not exist. Mount a volume there, or set PITR_LOG to its mount point"
  if ((EUID == 0)); then find "$LOG" ! -user postgres -exec chown -h postgres {} +; fi
  [[ -w $LOG ]] || fail "the user $EUID cannot write to $LOG. Remove \"user\" from the service, since the image switches to postgres by itself"
  if ((EUID == 0)) && [[ -s $PGDATA/PG_VERSION ]]; then find "$PGDATA" ! -user postgres -exec chown -h postgres {} +; fi
  check_own_archiving "$@"
  if [[ -s $PGDATA/PG_VERSION ]]; then
    # A shell passes on no signals while a command runs in the foreground.
    "${AS_POSTGRES[@]}" bash "$SELF" prepare "$@" &
    child=$!
    trap 'kill "$child"; wait "$child"; exit 1' INT TERM
    wait "$child"
    trap - INT TERM
  elif [[ -e $REQUEST ]]; then
    fail "the log cannot be replayed, because $PGDATA contains no database. Is the backup from another major version?"
  else
    "${AS_POSTGRES[@]}" bash "$SELF" begin_history
  fi
  [[ -e $MARKER ]] || "${AS_POSTGRES[@]}" touch "$MARKER"
  exec docker-entrypoint.sh "$@" -c archive_mode=on -c archive_command="bash '$SELF' archive %p"
}

case ${1:-} in
archive | restore | prepare | begin_history) "$@" ;;
flush)
  # Only root may be able to read these files.
  export PGUSER=${POSTGRES_USER:-postgres} PGPASSWORD=${POSTGRES_PASSWORD:-${PGPASSWORD:-}}
  if [[ -r ${POSTGRES_USER_FILE:-} ]]; then PGUSER=$(<"$POSTGRES_USER_FILE"); fi
  if [[ -r ${POSTGRES_PASSWORD_FILE:-} ]]; then PGPASSWORD=$(<"$POSTGRES_PASSWORD_FILE"); fi
  if ((EUID == 0)); then POSTGRES_USER=$PGUSER exec "${AS_POSTGRES[@]}" bash "$SELF" flush; fi
  flush
  ;;
*) start "$@" ;;
esac
