package detect

import (
	"cmp"
	"slices"
	"strings"
)

// Many sources ask their database for TLS, as hosted ones want that. In a rack only Postgres has it, with a
// certificate of the rack's CA.

// tlsOption matches the option for it. The groups are its name, and the start of its value.
const tlsOption = `(\bssl["']?\]? *(?::|=>?) *)` +
	`(true\b|["'](?:require|verify)|\{\s*["']?(?:require|rejectUn|sslmode|ca\b)|` +
	`[\w.]*(?:(?i:prod)\w*|_URL) *(?:\?[^.?]|&&)|[\w.]+ *===? *["']prod)`

// tlsTemplate matches the end of a template for an address that asks for it.
const tlsTemplate = "([?&]sslmode=require)`"

// patchTLS lets the image's copy of JavaScript do without TLS while PGSSLMODE says so. A database outside the rack
// must not lose its TLS unnoticed, so a check says this.
func (n *node) patchTLS() {
	if !n.databaseIs("postgres") {
		return
	}
	for name, text := range n.sources(scriptEndings...) {
		if !strings.Contains(text, "process.env") || matches(`(?i)mail|smtp|redis|kafka|mongo`, name+text) &&
			matches(tlsOption, text) { // the option may be for that other server
			continue
		}
		var steps []string
		for _, found := range compiled(tlsOption).FindAllStringSubmatch(text, -1) {
			start, _, _ := strings.Cut(found[2], "\n")
			step := n.replaceStep(name, found[1]+start, found[1]+`process.env.PGSSLMODE === "disable" ? false : `+start)
			if !slices.Contains(steps, step) {
				steps = append(steps, step)
			}
		}
		for _, query := range slices.Compact(findAll(tlsTemplate, text)) { // the rack's address has a query already
			unless := `${process.env.PGSSLMODE === "disable" ? "" : "` + query + `"}`
			steps = append(steps, n.replaceStep(name, query+"`", unless+"`"))
		}
		if len(steps) > 0 {
			n.patch += strings.Join(steps, "")
			n.plain = append(n.plain, name)
			n.set("PGSSLMODE", "disable", name+" asks for TLS, and may not trust the CA of the rack")
			n.check("%s does without TLS to PostgreSQL in the image: for a database outside the rack, remove PGSSLMODE "+
				"from slipway.yml", name)
		}
	}
}

// checkTLS names the other files that ask for it.
func (l *detector) checkTLS() {
	const inAddress = `(?i)ssl ?mode["']? *(?:=>|[=:]) *["']?(?:require|verify)|ssl_require=True|useSSL=true`
	for name, text := range l.sources(codeEndings...) {
		asks := matches(inAddress+"|"+tlsOption, text)
		if slices.Contains(l.plain, name) {
			asks = matches("sslmode=require[^`]", text)
		}
		if !asks || l.ownSettings || strings.HasPrefix(name, "config/deploy") {
			continue
		}
		if l.databaseIs("postgres") {
			l.check("%s asks the database for TLS: if it verifies the certificate, give it the file in RACK_CA_FILE", name)
		} else {
			l.lacks = cmp.Or(l.lacks, "a way to reach a database that has no TLS")
			l.check("%s asks the database for TLS, which it does not have in a rack: remove that", name)
		}
		break
	}
	for _, name := range l.settingsFiles() {
		if l.atStart != "" && matches(`(?i)ssl\w*"? *[:=] *"?(?:true|require)`, l.code(name)) {
			l.check("%s asks for TLS, which in a rack only Postgres has: remove that for others", name)
		}
	}
}

// checkRedisTLS names a file that asks Redis for it, whatever its address says.
func (l *detector) checkRedisTLS() {
	const asks = `(?m)(?:^\s*|[{,(] *|redis\.)(?:[sS]sl|tls)(?:\.enabled)? *[:=] *(?:[tT]rue\b|\{)`
	for name, text := range l.sources(codeEndings...) {
		if hasWord(text, "redis") && !hasWord(text, "rediss:", `rediss"`, "rediss'", "smtp") && inProduction(name) &&
			matches(asks, withoutDevelopment(text)) {
			l.check("%s seems to ask Redis for TLS, which it does not have in a rack: remove that", name)
			return
		}
	}
}
