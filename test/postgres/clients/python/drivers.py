"""Usage: drivers.py psycopg|psycopg2 URL"""

import importlib
import sys
from datetime import UTC, datetime

driver = importlib.import_module(sys.argv[1])

with driver.connect(sys.argv[2]) as connection, connection.cursor() as cursor:
    cursor.execute("SELECT table_schema, table_name FROM information_schema.tables WHERE table_name = %s ORDER BY 1", ["trips"])
    print(cursor.fetchall())

    cursor.execute(
        "SELECT column_name, data_type FROM information_schema.columns"
        " WHERE table_schema = 'public' AND table_name = %s AND column_name IN ('id', 'fare') ORDER BY 1",
        ["trips"],
    )
    print(cursor.fetchall())

    cursor.execute(
        "SELECT id, km, fare, started, stops, driver FROM trips WHERE city = %s AND started > %s ORDER BY id",
        ["Rome", datetime(2027, 1, 1, tzinfo=UTC)],
    )
    for trip, km, fare, started, stops, who in cursor:
        print(trip, km, repr(fare), started.isoformat(), stops, who)
