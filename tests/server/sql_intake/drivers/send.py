"""Sends a request by psycopg, rolls back, sends it again and commits: send.py URL JSON. Prints the second ID."""

import json
import sys

import psycopg
from psycopg.types.json import Json, Jsonb

CALL = "select postrider_intake.send_email(%s)"

with psycopg.connect(sys.argv[1]) as connection:
    request: dict = json.loads(sys.argv[2])
    connection.execute(CALL, [sys.argv[2]])
    connection.execute(CALL, [Json(request)])
    connection.rollback()
    print(connection.execute(CALL, [Jsonb(request)]).fetchone()[0])
