package detect

import (
	"path"
	"slices"
	"strings"
)

// settings returns the keys of a file such as appsettings.Production.json, for the middle of its name.
func (d *dotnet) settings(stages ...string) map[string]string {
	out := map[string]string{}
	for _, stage := range stages {
		text := d.code(path.Join(path.Dir(d.project), "appsettings"+stage+".json"))
		text = compiled(`(?m)\s//[^"\n]*$`).ReplaceAllString(text, "")
		value, _ := decode(".json", compiled(`,(\s*[}\]])`).ReplaceAllString(text, "$1")) // a bad one says nothing
		settingOf("", "", value).flatten(out)
	}
	return out
}

// fillSettingKeys sees to the keys that production lacks: those that only developers have, or only the source names.
func (d *dotnet) fillSettingKeys() {
	variable := strings.NewReplacer(".", "__").Replace
	all, production := d.settings(".Development", "", ".Production"), d.settings("", ".Production")
	for name, text := range d.sources(".cs") {
		const read = `(?i:config\w*)(?:\[|\.GetValue<string>\()"([\w:]+)"[\])]`
		for _, key := range findAll(read, when(inProduction(name), withoutDevelopment(text))) {
			key = strings.ReplaceAll(key, ":", ".")
			if !slices.ContainsFunc(sorted(all), func(known string) bool { return strings.EqualFold(known, key) }) {
				all[key] = ""
			}
		}
	}
	d.fillKeys(all, variable)
	var missing []string
	for _, key := range sorted(all) {
		_, has := production[key]
		switch _, known := d.env[variable(key)]; {
		case has || known || matches(`(?i)^(?:logging|serilog|kestrel|connectionstrings)|[^\w.]`, key):
		case matches(`(?i)(?:jwt|token).*(?:issuer|audience|expir\w*|minutes|days)$`, key) && all[key] != "":
			d.set(variable(key), literal(all[key]), "only appsettings.Development.json has it")
		case matches(credential+`|ISSUER|AUDIENCE`, strings.ToUpper(key)):
			missing = append(missing, variable(key))
		}
	}
	if len(missing) > 0 {
		d.check("appsettings.json lacks settings of the app; set those that it needs with slipway env set: %s",
			strings.Join(missing, ", "))
	}
	if matches(`^(?:`+local+`)`, production["AllowedHosts"]) {
		d.set("AllowedHosts", "*", "the routers pass on only requests for the app")
	}
}

// connect sets the connection strings that the source asks for.
func (d *dotnet) connect() {
	for name, text := range d.sources(".cs", ".fs") {
		for _, key := range findAll(`Configuration\["(\w*(?i:redis)\w*(?i:connection_?string))"\]`, text) {
			if d.resource("redis") != nil {
				d.set(key, dotnetRedis, name)
			}
		}
		for _, key := range d.connectionNames(text) {
			value := ""
			switch {
			case matches(`(?i)redis|cache`, key):
				value = when(d.resource("redis") != nil, dotnetRedis)
			case d.resource("mongodb") != nil && (matches(`(?i)mongo`, key) || d.database() == nil && !d.sqlite && !d.outside):
				value = d.mongoURL()
			case d.database() != nil:
				value = dotnetSQL
			case d.sqlite && d.keepSQLite(name):
				d.sqliteKept = true
				value = "Data Source=" + dataDir + "/" + strings.ToLower(key) + ".db"
			case !d.hasConnection(key):
				d.require("ConnectionStrings__" + key)
			}
			if value != "" {
				d.set("ConnectionStrings__"+key, value, name)
			}
		}
	}
}

// connectionNames returns those of the connection strings that a source reads in production.
func (d *dotnet) connectionNames(text string) (names []string) {
	const reads = `(?:GetConnectionString|Add(?:Npgsql|MySql|Sqlite|` +
		`Redis)\w*(?:<\w+>)?)\((?:connectionName: )?("\w+"|[A-Z][\w.]+)[,)]|` +
		`"ConnectionStrings:(\w+")|Add\w*(?:DbContext<\w+>|DataSource)\(("\w+")`
	for _, name := range findAll(reads, withoutDevelopment(text)) {
		if !strings.HasSuffix(name, `"`) {
			_, name = d.search(`\bstring `+find(`(\w*)$`, name)+` = "(\w+)"`, ".cs")
		}
		if name != "" {
			names = append(names, strings.Trim(name, `"`))
		}
	}
	return names
}

// hasConnection reports whether the settings have a connection string that is not for a machine of their author.
func (d *dotnet) hasConnection(key string) bool {
	const near = `(?i)` + local + `|localdb|sqlexpress|your|[<{]|(?:server|host|source)=(?:\.|[\w()-]*)[;,\\]`
	value := d.settings("", ".Production")["ConnectionStrings."+key]
	return value != "" && !matches(near, value)
}
