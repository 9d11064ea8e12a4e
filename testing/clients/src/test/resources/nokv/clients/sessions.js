// express-session with connect-redis: a session survives a restart of the web server, and ends when it is destroyed.
const assert = require("assert");
const express = require("express");
const session = require("express-session");
const redis = require("redis");

async function serve() {
  const { RedisStore } = await import("connect-redis"); // an ES module
  const url = process.env.REDIS_URL;
  const client = process.env.CLUSTER ? redis.createCluster({ rootNodes: [{ url }] }) : redis.createClient({ url });
  client.on("error", error => { throw error; });
  await client.connect();
  const app = express();
  app.use(session({ store: new RedisStore({ client }), secret: "s", resave: false, saveUninitialized: false }));
  app.get("/visit", (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    response.send(String(request.session.visits));
  });
  app.get("/leave", (request, response) => request.session.destroy(() => response.send("bye")));
  const server = await new Promise(done => { const it = app.listen(0, "127.0.0.1", () => done(it)); });
  let cookie;
  return {
    get: async (path, sent) => {
      const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie: sent ?? "" } });
      cookie = response.headers.get("set-cookie")?.split(";")[0] ?? sent;
      return { body: await response.text(), cookie };
    },
    stop: async () => { server.closeAllConnections(); server.close(); await client.close(); },
  };
}

(async () => {
  let web = await serve();
  const { body, cookie } = await web.get("/visit");
  assert.equal(body, "1");
  await web.stop();
  web = await serve();
  assert.equal((await web.get("/visit", cookie)).body, "2");
  assert.equal((await web.get("/visit")).body, "1", "another visitor has another session");
  assert.equal((await web.get("/leave", cookie)).body, "bye");
  assert.equal((await web.get("/visit", cookie)).body, "1");
  await web.stop();
})().catch(e => { console.error(e); process.exit(1); });
