"""Prints what SQLAlchemy's reflection finds about views."""

import sys

import sqlalchemy

found = sqlalchemy.inspect(sqlalchemy.create_engine(sys.argv[1].replace("postgresql:", "postgresql+psycopg:")))
print(found.get_table_names(), found.get_view_names(), found.get_materialized_view_names())
print(found.get_view_definition("far"))
print([(column["name"], str(column["type"]), column["comment"]) for column in found.get_columns("cities")])
print([(index["name"], index["column_names"], index["unique"]) for index in found.get_indexes("cities")])
