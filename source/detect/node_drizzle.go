package detect

import (
	"fmt"
	"path"
)

// drizzle returns the command that makes the tables of a package with Drizzle, and what tells it.
func (n *node) drizzle(p packageJSON) (command, from string) {
	old := older(p.version("drizzle-kit"), "0.21")
	switch {
	case n.mentions(`"entries"`, ".json") && old:
		return when(n.migrationScript(p) != "", n.installer.run(n.migrationScript(p))), "the migrations of Drizzle"
	case n.mentions(`"entries"`, ".json"):
		return "drizzle-kit migrate", "the migrations of Drizzle"
	case old || n.own != nil:
		n.checkNoTables("Drizzle has no migrations: write them with npx drizzle-kit generate, " +
			"and run slipway init again")
		return "", ""
	}
	n.check("Drizzle has no migrations, so a deployment adds tables and columns, and fails at a change that could lose " +
		"data: for those, use drizzle-kit generate, and drizzle-kit migrate as the hook in slipway.yml")
	dir := path.Join("/app", p.dir, ".rack")
	n.helpers += fmt.Sprintf(drizzlePush, dir, path.Base(n.within(p, "drizzle.config.*")))
	return "node .rack/drizzle-push.cjs", "Drizzle without migrations"
}

// drizzlePush are the steps that make drizzle-kit push fit for a hook. With strict, which generators set, it asks
// before any change.
const drizzlePush = `COPY <<"EOF" %[1]s/drizzle.config.ts
import config from "../%[2]s";
export default { ...config, strict: false };
EOF
COPY <<"EOF" %[1]s/drizzle-push.cjs
// drizzle-kit push exits with 0 after an error, and waits for ever at a question.
const args = ["push", "--config", ".rack/drizzle.config.ts"];
const push = require("child_process").spawn("drizzle-kit", args, { stdio: ["ignore", "pipe", "inherit"] });
let out = "";
push.stdout.setEncoding("utf8").on("data", (text) => {
  process.stdout.write(text);
  out += text;
  if (out.includes("\u276f")) push.kill(); // it marks the chosen answer
});
push.on("close", () => {
  if (/Changes applied|No changes detected/.test(out)) return;
  console.error("\nThe schema was not pushed. For a rename or a drop, write a migration: drizzle-kit generate");
  process.exitCode = 1;
});
EOF
`
