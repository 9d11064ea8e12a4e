<?php
// A producer and a worker with phpredis, in turns. Each turn takes a persistent connection, as a web request does.
// ScriptApplication describes input and output.
$name = getenv("NAME");
stream_set_blocking(STDIN, false);
for ($number = 0; fgets(STDIN) === false && !feof(STDIN); $number++) {
    $job = "job/$name/$number";
    try {
        $redis = new Redis();
        $redis->pconnect("127.0.0.1", (int) getenv("PORTS"));
        echo "sent $job\n";
        $added = $redis->lPush($number % 2 ? "{$name}_backlog" : $name, $job);
        echo $added ? "acknowledged $job\n" : "failed {$redis->getLastError()}\n";
        while ($taken = $redis->rPopLPush($name, "{$name}_taken")) {
            echo "ran $taken\n";
            $redis->lRem("{$name}_taken", $taken, 1);
        }
    } catch (RedisException $error) {
        echo "failed {$error->getMessage()}\n";
    }
    usleep(1000 * (int) getenv("INTERVAL"));
}
