"""The same as phpredis.php with RedisCluster of python3-redis. usage: redis_py.py PORT HOST"""

import json
import logging
import sys

import redis

logging.disable()  # the library logs a traceback for each MOVED
port, host = sys.argv[1:]
cluster = redis.RedisCluster(host, int(port), socket_timeout=1, socket_connect_timeout=1, decode_responses=True)
for line in sys.stdin:
    try:
        print(json.dumps(cluster.execute_command(*line.split())), flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print("error:", error, flush=True)
