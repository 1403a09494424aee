package databases

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// sqlFile is a generated file such as people write. Its strings, comments and routines have text that looks like the
// statements that an import adapts. All that it does shows in the table log, or in the schema.
type sqlFile struct {
	schema
	escapes bool // a backslash in a plain string escapes the next character
}

// lookalikes are texts that an import must not take for statements.
var lookalikes = []string{
	"a", "é😀", "'", "''", `"`, "`", `\`, `\\`, "$", "$$", "$2a$10$", ";", "--", "-- ", "#", "/*", "*/", "),(", "e", "1.5",
	"\n", "\r\n", "\nCOMMIT;\n", ";ROLLBACK;", "\nBEGIN;\n", "\n\\q\n", "\n\\connect other\n", "\nCOPY log FROM stdin;\n",
	"\nSET transaction_timeout = 0;\n", "\nCREATE EXTENSION missing;\n", "\nCREATE SCHEMA s;\n", " OWNER TO nobody;",
	"\nSET standard_conforming_strings = off;\n", "\nUSE other;\n", "\nDELIMITER //\n", "\nexit\n", "\nSET sql_log_bin = 0;\n",
	", sql_log_bin=0", "\nSET @@GLOBAL.GTID_PURGED='a';\n", "\nCREATE DEFINER=`nobody`@`%` VIEW\n", "\nALTER DATABASE `app` x\n",
	"\nmysqldump: [Warning] Using a password here\n", "NO_BACKSLASH_ESCAPES",
}

func (f *sqlFile) text() string {
	var text strings.Builder
	for range f.rand.IntN(6) {
		text.WriteString(f.pick(lookalikes...))
		if f.rand.IntN(8) == 0 { // so that each sign gets to the end of a piece of its line
			text.WriteString(strings.Repeat(f.pick("x", "'", `\`, "$"), 700+f.rand.IntN(700)))
		}
	}
	return text.String()
}

// quote returns a text as a plain string.
func (f *sqlFile) quote(text string) string {
	if f.escapes {
		return "'" + strings.NewReplacer(`\`, `\\`, "'", f.pick("''", `\'`)).Replace(text) + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// comment returns a text that can be in a comment between /* and */.
func (f *sqlFile) comment() string { return " " + strings.ReplaceAll(f.text(), "*", "") + " " }

func (f *sqlFile) lineComment() string {
	return " -- " + strings.NewReplacer("\n", " ", "\r", " ").Replace(f.text()) + "\n"
}

func (f *sqlFile) insert(literal func() string) string {
	rows := make([]string, 1+f.rand.IntN(3)*f.rand.IntN(20))
	for i := range rows {
		rows[i] = "(" + literal() + ")"
	}
	return f.pick("INSERT INTO", "insert\ninto") + " log (s) VALUES " + strings.Join(rows, f.pick(",", ", ", ",\n"))
}

// postgresFile returns the file of a seed. Each fifth has an error.
func postgresFile(seed int) string {
	f := &sqlFile{schema: schema{rand: rand.New(rand.NewPCG(uint64(seed), 1))}}
	dumped := seed%2 == 0
	if dumped {
		f.add("-- PostgreSQL database dump")
	}
	f.add("CREATE TABLE log (n serial, s text);")
	for i := range 60 {
		f.WriteString(f.pick("", "\n", "\r\n", f.postgresGap()))
		if seed%5 == 0 && i == 40 {
			f.add(f.pick("SELECT 1/0;", "SET no_such_thing = 0;", "SELECT 1; SET transaction_timeout = 0;",
				"ALTER TABLE log ADD c no_such_type DEFAULT ' OWNER TO x';",
				"ALTER TABLE log ADD c no_such_type DEFAULT ' DROP DEFAULT';"))
		}
		f.postgresStatement()
	}
	f.add(f.pick("", "\nINSERT INTO log (s) VALUES ('no semicolon')", "\nBEGIN; DELETE FROM log; ROLLBACK", "\n\\q\nnonsense"))
	if dumped {
		f.add("-- PostgreSQL database dump complete")
	}
	return f.String()
}

func (f *sqlFile) postgresGap() string {
	return f.pick(" ", " ", "\n", "\t", f.lineComment(), "/*"+f.comment()+"*/",
		"/*"+f.comment()+"/*"+f.comment()+"*/"+f.comment()+"*/")
}

func (f *sqlFile) postgresLiteral() string {
	text, tag := f.text(), f.pick("$q$", "$é$", "$_1$")
	return f.pick(f.quote(text), f.quote(text), tag+text+" "+tag, "(-1.5e-3)::text", "date'2020-01-02'::text",
		f.pick("E", "e")+(&sqlFile{schema: schema{rand: f.rand}, escapes: true}).quote(text))
}

func (f *sqlFile) postgresStatement() {
	write := func(words ...string) {
		for _, word := range words {
			f.WriteString(word + f.postgresGap())
		}
		f.WriteString(f.pick(";", ";", ";", "\\g\n"))
	}
	switch f.rand.IntN(14) {
	case 0, 1:
		write(strings.Fields(f.pick("BEGIN", "begin work", "START TRANSACTION", "BEGIN READ WRITE"))...)
	case 2, 3:
		write(strings.Fields(f.pick("COMMIT", "end transaction", "ROLLBACK", "abort", "ROLLBACK AND NO CHAIN"))...)
	case 4:
		write("SET", f.pick("LOCAL", "LOCAL", "SESSION", ""), f.pick("timezone =", "TIME ZONE"), f.pick("'Asia/Tokyo'", "'CET'"))
	case 5:
		write("INSERT INTO log (s) SELECT current_setting('timezone')")
	case 6: // outside of a transaction, because a rollback would undo it
		f.escapes = f.rand.IntN(2) == 0
		f.add("COMMIT; " + f.pick("SET", "set session") + " standard_conforming_strings " + f.pick("=", "TO") + " " +
			map[bool]string{true: f.pick("off", "'off'", "false"), false: f.pick("on", "DEFAULT")}[f.escapes] + "; COMMIT; -- off")
	case 7:
		row := strings.NewReplacer(`\`, `\\`, "\n", "\n ", "\r", `\r`).Replace(f.text())
		f.add(f.pick("COPY log (s) FROM stdin;", "copy\nlog(s)from/**/STDIN;", "\n\\copy log (s) from stdin") + "\nCOMMIT;\n" + row + "\n\\.")
	case 8:
		write("CREATE FUNCTION", f.name("f")+"() RETURNS text", "BEGIN", "ATOMIC", "SELECT CASE WHEN true THEN 1 END;",
			"SELECT", f.postgresLiteral(), ";", "END")
	case 9:
		write("CREATE PROCEDURE", f.name("p")+"() LANGUAGE plpgsql AS", "$body$BEGIN\nCOMMIT;\n/*"+f.comment()+"*/ END$body$")
	case 10:
		write("COMMENT ON TABLE log IS", f.quote(f.text()))
		write("SELECT 1 AS a$b$,", `2 AS "it's; $$"`)
	case 11:
		f.add("\nBEGIN; INSERT INTO log (s) VALUES ('tried');\n\\if " + f.pick("true", "false") +
			"\nCOMMIT;\n\\elif true\nROLLBACK;\n\\else\n\\q\n\\endif\n\\set AUTOCOMMIT " + f.pick("on", "on", "off"))
	default:
		write(f.insert(f.postgresLiteral))
	}
}

// mariadbFile returns the file of a seed. Each fifth has an error, and each second names its database.
func mariadbFile(seed int) string {
	f := &sqlFile{schema: schema{rand: rand.New(rand.NewPCG(uint64(seed), 2))}, escapes: true}
	if seed%2 == 0 {
		f.add("CREATE DATABASE IF NOT EXISTS app; USE app;")
	}
	f.add("CREATE TABLE log (n int AUTO_INCREMENT PRIMARY KEY, s longtext, sql_log_bin text);")
	for i := range 60 {
		f.WriteString(f.pick("", "\n", "\r\n", f.mariadbGap()))
		if seed%5 == 0 && i == 40 {
			f.add(f.pick("nonsense;", "SET no_such_thing = 0;", "INSERT INTO missing VALUES (1);"))
		}
		f.mariadbStatement()
	}
	f.add(f.pick("", "\nINSERT INTO log (s) VALUES ('no semicolon')", "\nDELIMITER //\nINSERT INTO log (s) VALUES ('last')//",
		"\nCOMMIT;\nexit\nnonsense"))
	return f.String()
}

func (f *sqlFile) mariadbGap() string {
	return f.pick(" ", " ", "\n", "\t", f.lineComment(), " #"+f.lineComment(), "/*"+f.comment()+"*/ ")
}

func (f *sqlFile) mariadbLiteral() string {
	return f.pick(f.quote(f.text()), f.quote(f.text()), "-1.5", "concat("+f.quote(f.text())+", 1)", `"it's"`)
}

func (f *sqlFile) mariadbStatement() {
	write := func(words ...string) { f.WriteString(strings.Join(words, f.mariadbGap()) + ";") }
	switch f.rand.IntN(11) {
	case 0:
		write(f.pick("BEGIN", "START TRANSACTION", "COMMIT", "SET autocommit = 0", "SET autocommit = 1"))
	case 1:
		write("ROLLBACK")
	case 2:
		f.escapes = f.rand.IntN(2) == 0
		write("SET", f.pick("sql_mode", "SESSION sql_mode", "@@sql_mode"), "=",
			map[bool]string{true: f.pick("''", "DEFAULT"), false: f.pick("'NO_BACKSLASH_ESCAPES'", "no_backslash_escapes")}[f.escapes])
		f.add("")
	case 3:
		f.add(f.pick("SET @was = @@sql_mode; SET sql_mode = 'NO_BACKSLASH_ESCAPES';\n/*!40101 SET sql_mode=@was */;",
			"SET @was = @@sql_mode, sql_mode = '';\nSET sql_mode = @was;", "SET sql_mode = concat(@@sql_mode, ',NO_ZERO_DATE');"))
	case 4:
		f.WriteString("COMMIT;")
		write("SET", "@note =", f.mariadbLiteral(), ",", f.pick("sql_log_bin", "@@SESSION.SQL_LOG_BIN"), "=", f.pick("0", "OFF"))
		write("INSERT INTO log (s) VALUES (@note)")
	case 5:
		write("UPDATE log\nSET sql_log_bin =", f.mariadbLiteral(), "ORDER BY n DESC LIMIT 1")
	case 6:
		f.names++
		end := f.pick("//", "$$", ";;")
		f.add(fmt.Sprintf("\nDELIMITER %s\nCREATE %sPROCEDURE p%d() BEGIN\nSET sql_mode = 'NO_BACKSLASH_ESCAPES';\n"+
			"SET sql_log_bin = 0;\nSELECT %s;\nEND%[1]s\nDELIMITER ;", end, f.pick("", "DEFINER=app ", "definer = 'app'@'%' "),
			f.names, f.mariadbLiteral()))
	default:
		write(f.insert(f.mariadbLiteral))
	}
}
