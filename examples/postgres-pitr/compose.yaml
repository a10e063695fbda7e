# PostgreSQL that can be restored to any second. The six marked lines are all that docs/guides/database.md adds for that.
name: shop
services:
  db:
    image: postgres:17
    pull_policy: missing
    entrypoint: [bash, /pitr.sh] # added
    environment: { POSTGRES_DB: shop, POSTGRES_PASSWORD_FILE: /run/secrets/db-password }
    secrets: [db-password]
    volumes:
      - db:/var/lib/postgresql/data
      - log:/log # added
      - /usr/share/keelson/postgres-pitr/pitr.sh:/pitr.sh:ro # added
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 1m }
    x-fleet:
      Port: 5432
      BackupLog: /log # added
      BackupLogCommand: bash /pitr.sh flush # added
      RestoreCheck: pg_amcheck -U postgres --all --install-missing
volumes:
  db:
  log: # added
secrets:
  db-password: { external: true }
