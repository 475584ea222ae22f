"""Usage: frames.py URL, where the URL names SQLAlchemy's driver"""

import sys
import warnings

import pandas as pd
import sqlalchemy as sa

warnings.simplefilter("error")  # SQLAlchemy only warns of a type that it does not know.
engine = sa.create_engine(sys.argv[1])

inspector = sa.inspect(engine)
print(inspector.get_schema_names())
print(sorted(inspector.get_table_names()), inspector.get_view_names())
print(inspector.has_table("trips"), inspector.has_table("trips", "copied"), inspector.has_table("missing"))

tables = sa.MetaData()
tables.reflect(engine)
trips = tables.tables["trips"]
for name in ["id", "city", "km", "fare", "started", "stops", "driver", "_kafka_key"]:
    print(name, trips.c[name].type.compile(engine.dialect))

with engine.connect() as connection:
    print(connection.scalar(sa.select(sa.func.sum(trips.c.km)).where(trips.c.city == "Rome")))

query = sa.text("SELECT id, km, started FROM trips WHERE city = :city ORDER BY id")
frame = pd.read_sql(query, engine, params={"city": "Rome"})
print(frame.id.dtype, frame.id.tolist(), frame.km.tolist(), [time.isoformat() for time in frame.started])

frame = pd.read_sql_table("trips", engine)
print(frame.id.max(), frame.km.sum(), frame.started.min().isoformat())
engine.dispose()
