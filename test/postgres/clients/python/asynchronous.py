"""Usage: asynchronous.py URL"""

import asyncio
import sys

import asyncpg


async def main() -> None:
    # asyncpg reads the catalog when it meets a type such as bigint[].
    connection = await asyncpg.connect(sys.argv[1])
    query = "SELECT id, fare, ARRAY[km] FROM trips WHERE id = ANY($1) AND lower(city) = lower($2)"
    for row in await connection.fetch(query, [1, 2], "ROME"):
        print(*row)
    await connection.close()

    # The pool resets a connection after each use.
    async with asyncpg.create_pool(sys.argv[1], min_size=1, max_size=1) as pool:
        print(await pool.fetchval("SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = $1", "public"))
        print(await pool.fetchval("SELECT max(km) FROM trips"))


asyncio.run(main())
