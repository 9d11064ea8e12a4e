// A producer and a worker with node-redis. ScriptApplication describes input and output.
const { writeSync } = require("fs");
const { setTimeout: sleep } = require("timers/promises");
const { createClient } = require("redis");

const { NAME, PORTS, INTERVAL } = process.env;
const report = (event, detail) => writeSync(1, `${event} ${detail}\n`);
const log = error => void report("log", error.message);
const connect = () => createClient({ url: `redis://127.0.0.1:${PORTS}` }).on("error", log).connect();

let producing = true;
process.stdin.on("data", () => producing = false).on("end", () => process.exit());

connect().then(async producer => {
  for (let number = 0; producing; number++) {
    const job = `job/${NAME}/${number}`;
    report("sent", job);
    await producer.lPush(number % 2 ? `${NAME}_backlog` : NAME, job)
      .then(() => report("acknowledged", job), error => report("failed", error.message));
    await sleep(Number(INTERVAL));
  }
});

connect().then(async worker => {
  while (true) {
    const job = await worker.blMove(NAME, `${NAME}_taken`, "RIGHT", "LEFT", 1).catch(log);
    if (!job) continue;
    report("ran", job);
    await worker.lRem(`${NAME}_taken`, 1, job).catch(log);
  }
});
