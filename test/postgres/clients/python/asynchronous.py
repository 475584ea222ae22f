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


asyncio.run(main())
