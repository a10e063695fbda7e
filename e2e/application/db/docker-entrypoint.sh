#!/bin/sh
# Creates the database in an empty volume, from the backup if there is one, and starts the server.
set -eu
[ "$1" = postgres ] || exec "$@"

identifier() { pg_controldata "$PGDATA" | sed -n 's/^Database system identifier: *//p'; }

backup=/tmp/backup.sql
# Without the backup server it is unknown whether there is a backup, so the container fails and systemd tries again.
status=404
[ -z "${BACKUP_URL:-}" ] || status=$(curl --silent --show-error --retry 5 --retry-connrefused --output "$backup" --write-out '%{http_code}' "$BACKUP_URL")
case $status in
  200) read -r _ owner <"$backup" ;;
  404) owner= ;;
  *) echo "the backup server answers $status" >&2; exit 1 ;;
esac
if [ -d "$PGDATA" ] && [ -n "$owner" ] && [ "$owner" != "$(identifier)" ]; then
  echo "the database has moved since this machine had it: using the backup"
  rm -rf "$PGDATA"
fi
if [ ! -d "$PGDATA" ]; then
  final=$PGDATA PGDATA=$PGDATA.new
  rm -rf "$PGDATA"
  initdb --username=postgres --pwfile=/run/secrets/db-password --auth-local=trust --auth-host=scram-sha-256 --no-instructions
  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
  pg_ctl --wait --options="-c listen_addresses=" start
  createdb --username=postgres shop
  if [ -n "$owner" ]; then psql --quiet --username=postgres --set=ON_ERROR_STOP=1 --file="$backup" shop >/dev/null; fi
  pg_ctl --wait --mode=fast stop
  if [ -n "$owner" ]; then
    # From now on the backup belongs to this database.
    sed --in-place "1s/.*/-- $(identifier)/" "$backup"
    curl --silent --show-error --fail --upload-file "$backup" "$BACKUP_URL"
  fi
  mv "$PGDATA" "$final"
  PGDATA=$final
fi
exec "$@" -c listen_addresses='*'
