name: guestbook
services:
  web:
    build: .
    environment:
      TITLE: ${TITLE:-Guestbook}
    secrets: [db-password]
    depends_on: [db]
    x-fleet:
      Port: 8080/http
      HealthPath: /up
      Host: ${DOMAIN:-guestbook.example.com}
  db:
    image: redis:7
    # The database restarts only when you change the tag, and not when the tag moves.
    pull_policy: missing
    command: sh /start-redis.sh
    user: "999"
    volumes: [data:/data, ./start-redis.sh:/start-redis.sh:ro]
    secrets: [db-password]
    x-fleet:
      Port: 6379
volumes:
  data:
secrets:
  db-password: { external: true }
