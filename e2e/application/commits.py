# Inserts rows through patroni-db, and logs the number and time of each commit that the database has acknowledged.
import itertools, time
import psycopg2

password = open("/run/secrets/shop-password").read()
cursor, log = None, open("/log/commits", "a", buffering=1)
for number in itertools.count(int(time.time() * 1000)):
    try:
        if cursor is None:
            connection = psycopg2.connect(host="patroni-db", user="shop", password=password, connect_timeout=3)
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute("CREATE TABLE IF NOT EXISTS commits (number bigint PRIMARY KEY)")
        cursor.execute("INSERT INTO commits VALUES (%s)", [number])
        log.write(f"{number} {time.time()}\n")
    except psycopg2.Error:
        cursor = None
        time.sleep(0.2)
    time.sleep(0.01)
