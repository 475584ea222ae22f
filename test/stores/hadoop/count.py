"""Counts the events with Spark, by the table's path and through the catalog, and deletes one. It uses HDFS directly."""

import sys

from pyspark.sql import SparkSession

jars, catalog, location = sys.argv[1:]
options = {
    "spark.driver.extraClassPath": jars,
    "spark.driver.host": "127.0.0.1",
    "spark.ui.enabled": "false",
    "spark.sql.shuffle.partitions": "2",
    "spark.sql.catalog.k": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.k.type": "rest",
    "spark.sql.catalog.k.uri": catalog,
}
spark = SparkSession.builder.master("local[2]").config(map=options).getOrCreate()
for table in spark.read.format("iceberg").load(location), spark.table("k.korvet_live.events"):
    print(*table.selectExpr("count(*)", "count(DISTINCT n)", "max(n) + 1").first(), sep=",")
spark.sql("DELETE FROM k.korvet.events WHERE n = 7")
