// Usage: node report.js URL
const { Pool } = require("pg");

async function main() {
  const pool = new Pool({ connectionString: process.argv[2] });

  const tables = await pool.query("SELECT tablename FROM pg_tables WHERE schemaname = $1 ORDER BY 1", ["public"]);
  console.log(JSON.stringify(tables.rows));

  const columns = await pool.query(
    "SELECT udt_name FROM information_schema.columns WHERE table_schema = $1 AND table_name = $2 AND column_name = $3",
    ["public", "trips", "started"],
  );
  console.log(JSON.stringify(columns.rows));

  // Queries that overlap make the pool open more connections.
  const query = "SELECT id, km, fare, started, stops, driver FROM trips WHERE city = $1 AND km > $2 ORDER BY id";
  const results = await Promise.all(["Rome", "Oslo"].map((city) => pool.query(query, [city, 3])));
  for (const result of results) {
    console.log(JSON.stringify(result.rows));
  }
  await pool.end();
}

main();
