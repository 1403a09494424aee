// A server whose pages block the event loop for 25 ms, as rendering does, so it answers 40 of them a second. They
// sleep instead of computing, so that this does not depend on the machine.
const never = new Int32Array(new SharedArrayBuffer(4));

function answer(req, res) {
  switch (req.url) {
    case "/page":
      Atomics.wait(never, 0, 0, 25);
      return res.end("ok");
    case "/report":
      return setTimeout(() => res.end("ok"), 3000);
    case "/poll":
      return setTimeout(() => res.end("ok"), Math.min(12000, Math.random() * 30000));
    case "/events":
      res.writeHead(200, { "Content-Type": "text/event-stream" });
      res.write("data: tick\n\n");
      return setTimeout(() => res.end(), 3000);
    default:
      res.end("ok");
  }
}

require("http").createServer((req, res) => req.resume().on("end", () => answer(req, res))).listen({ fd: 3 });
