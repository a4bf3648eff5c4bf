<?php
// Sends each line of its input as a command with a client for Redis Cluster. The second word is a key.
// Prints the reply as JSON, or `error: ` and the message. usage: php phpredis.php PORT HOST
[, $port, $host] = $argv;
set_error_handler(fn ($level, $warning) => throw new ErrorException($warning));
$cluster = new RedisCluster(null, ["$host:$port"], 1, 1);
while (($line = fgets(STDIN)) !== false) {
    $words = explode(' ', rtrim($line, "\n"));
    try {
        $reply = $cluster->{$words[0]}(...array_slice($words, 1));  // rawCommand would not follow MOVED
        echo $reply === false ? 'error: ' . $cluster->getLastError() : json_encode($reply), "\n";
    } catch (RedisClusterException | ErrorException $error) {
        echo 'error: ', $error->getMessage(), "\n";
    }
}
