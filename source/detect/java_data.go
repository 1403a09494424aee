package detect

import (
	"cmp"
	"path"
	"strings"
)

// connect tells Spring where its databases are. Variables win over its settings.
func (j *java) connect() {
	const from = "Spring Boot"
	if r := j.database(); r != nil {
		for _, name := range []string{r.Type, family(r.Type), "postgresql"} {
			if j.profile == "" && len(j.settings(name)) > 0 && j.databaseIs(family(name)) {
				j.profile = name
			}
		}
		kind := cmp.Or(when(j.databaseIs("mysql") && strings.Contains(j.text, "mysql-connector"), "mysql"), r.Type)
		j.ownSettings = true
		j.set("SPRING_DATASOURCE_URL", jdbcURL(kind), from)
		j.set("SPRING_DATASOURCE_USERNAME", "${DATABASE_USER}", from)
		j.set("SPRING_DATASOURCE_PASSWORD", "${DATABASE_PASS}", from)
		if strings.Contains(j.text, "r2dbc") {
			j.set("SPRING_R2DBC_URL", "r2"+jdbcURL(kind)[1:], from)
			j.set("SPRING_R2DBC_USERNAME", "${DATABASE_USER}", from)
			j.set("SPRING_R2DBC_PASSWORD", "${DATABASE_PASS}", from)
		}
		j.fitDriver(kind)
		j.fitSchema()
	} else {
		j.keepEmbedded()
	}
	if j.resource("redis") != nil {
		j.set("SPRING_"+when(!j.isBefore3(), "DATA_")+"REDIS_URL", "${REDIS_URL}",
			from)
	}
	if j.resource("mongodb") != nil {
		j.set("SPRING_"+when(j.major() < 4, "DATA_")+"MONGODB_URI", j.mongoURL(), from)
		if j.property("spring.data.mongodb.host")+j.property("spring.data.mongodb.port") != "" && j.isBefore3() {
			j.check("Spring Boot refuses the address of MongoDB beside spring.data.mongodb.host and port: remove these " +
				"from the settings")
		}
	}
}

// keepEmbedded puts the file of H2 or SQLite into a volume. A database in memory becomes such a file, unless each start
// fills it.
func (j *java) keepEmbedded() {
	const (
		address = `^(?:\$\{\w+:)?(jdbc:(?:sqlite|h2:file|h2)):[~./\w-]+(;[^}]*)?\}?$`
		once    = `(?i)insert |drop |alter |create (?:table|(?:unique )?index|sequence) (?:[^i]|i[^f])`
		fills   = `CommandLineRunner|ApplicationRunner|@PostConstruct|Application\w+Event|ContextRefreshed|EmbeddedDatabase`
	)
	url := j.property("spring.datasource.url")
	if strings.Contains(j.text, "h2database") && matches(`data-jpa|flyway|liquibase`, j.text) && j.dir == "." &&
		!matches(once, j.code(j.glob("src/main/resources/*.sql")...)) &&
		j.property("spring.sql.init.schema-locations") == "" &&
		j.inSource(fills) == "" {
		url = strings.Replace(cmp.Or(url, "jdbc:h2:mem:app"), "h2:mem:", "h2:file:", 1)
	}
	if found := compiled(address).FindStringSubmatch(url); found != nil && j.keepSQLite("the embedded database") {
		j.set("SPRING_DATASOURCE_URL", found[1]+":"+dataDir+"/app.db"+found[2], "its file is in the volume")
		j.fitSchema()
	} else if j.keepJDBCFile(j.ownURL()) || j.moveJDBCFile("SPRING_DATASOURCE_URL", j.ownURL()) {
		if j.own != nil {
			j.lacks = "a volume for its database" // ours still replaces a plain image, and live apps have data there
		}
		j.fitSchema()
	} else if matches(`h2database|r2dbc-h2|hsqldb|derby|sqlite-jdbc`, j.text) {
		j.lacks = "a volume for its database"
		j.check("the data of the embedded database end with the process: add the driver of Postgres, and run " +
			"slipway init again")
	}
}

// ownURL returns the address of the database that the app chooses itself.
func (j *java) ownURL() string {
	if j.own != nil && j.own.env["SPRING_DATASOURCE_URL"] != "" {
		return j.own.env["SPRING_DATASOURCE_URL"]
	}
	return j.property("spring.datasource.url")
}

// fitDriver makes settings that were written for an embedded database work with one that lasts.
func (j *java) fitDriver(kind string) {
	const from = "the settings are for an embedded database"
	driver := j.property("spring.datasource.driver-class-name") + j.property("spring.datasource.driverClassName")
	if matches(`h2|hsql`, driver) {
		j.set("SPRING_DATASOURCE_DRIVER_CLASS_NAME", cmp.Or(when(j.databaseIs("postgres"), "org.postgresql.Driver"),
			when(kind == "mysql", "com.mysql.cj.jdbc.Driver"), "org.mariadb.jdbc.Driver"), from)
	}
	dialect := j.property("spring.jpa.database-platform") + j.property("spring.jpa.properties.hibernate.dialect")
	if matches(`H2|HSQL`, dialect) {
		j.check("the settings name the dialect of H2: remove that line, so that Hibernate takes the one for %s", kind)
	}
}

// fitSchema sees to the tables, which Spring makes unasked only in memory.
func (j *java) fitSchema() {
	j.runScripts()
	switch ddl := j.property("spring.jpa.hibernate.ddl-auto"); {
	case strings.HasPrefix(ddl, "create"):
		j.set("SPRING_JPA_HIBERNATE_DDL_AUTO", "update", "with create, each start would empty the database")
	case (ddl == "" || ddl == "validate" || ddl == "none") && strings.Contains(j.text, "data-jpa") &&
		!matches(`flyway|liquibase`, j.text) && !j.mentions(`(?i)create table`, ".sql"):
		j.set("SPRING_JPA_HIBERNATE_DDL_AUTO", "update", "nothing else makes the tables")
	}
}

// runScripts is for schema.sql and data.sql, which Spring runs at each start or never.
func (j *java) runScripts() {
	dir := path.Join(j.dir, "src/main/resources")
	schema, rows := dir+"/schema.sql", j.which(dir+"/data.sql", dir+"/import.sql")
	mode := j.property("spring.sql.init.mode") + j.property("spring.datasource.initialization-mode")
	drops := matches(`(?i)drop table|truncate |delete from`, j.read(schema)+j.read(rows))
	switch {
	case strings.EqualFold(mode, "always") && drops:
		j.check("the scripts in %s delete data at each start: set SPRING_SQL_INIT_MODE to never after the first one", dir)
	case mode != "":
	case matches(`(?i)insert `, j.read(rows)):
		j.check("Spring does not run %s for a database that lasts, so the app starts without those rows", rows)
	case !drops && matches(`(?i)create table if not`, j.read(schema)) && j.database() == nil:
		j.set("SPRING_SQL_INIT_MODE", "always", schema)
	}
}

// keepUploads moves the directory for uploads into a volume, if a setting names it.
func (j *java) keepUploads() {
	for _, name := range sorted(j.settings("")) {
		if j.own == nil && matches(`(?i)(?:upload|storage)[\w.-]*(?:dir|directory|path|location|folder)$`, name) &&
			!strings.HasPrefix(name, "spring.") {
			j.keep("uploads", "/uploads", "uploads", name+" in the settings")
			j.set(propertyVariable(name), "/uploads/", "the volume uploads")
			return
		}
	}
}
