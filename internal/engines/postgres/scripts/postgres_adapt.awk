# This adapts the statements that postgres_read.awk finds to the database that they are loaded into. Strings, bodies of
# functions and rows stay as they are, and each line keeps its number.
#
# With nested, the SQL runs in a transaction, so its own transactions become savepoints.
# With dumped, it is from pg_dump: owners and grants of unknown roles are left out, roles of policies are created, and
# schemas may exist. What a dump made with --clean drops may be missing.
# With as_app, it runs as the role that this statement sets, and creates only extensions and those roles as the superuser.
# version is the number of the server's version. With unrestricted, psql is too old to know the commands \restrict and \unrestrict.
# The names of the extensions that it creates are written to the file extensions.
# With source, it is of that one database, which it connects to. It stays in the current one instead, which gets the
# settings of that database. With connections, the databases that it connects to are only written to that file, and so is
# "-" if it writes before it connects.

BEGIN { preamble = 1 }

# replace puts other SQL in the place of the statement.
function replace(sql) { gsub(/[^\n]+/, "", held); held = sql held }

function wrap(ahead, after) {
	held = "DO $slipway$ BEGIN " ahead " EXECUTE $slipway_sql$" held "$slipway_sql$; " after " END $slipway$"
}

function ignore(errors) { wrap("", "EXCEPTION WHEN " errors " THEN NULL;") }

function note_extension(    name) {
	name = tolower(shape)
	sub(/^create extension ?(if not exists ?)?"?/, "", name)
	if (!branches && match(name, /^[a-z0-9_-]+/)) print substr(name, 1, RLENGTH) >extensions
}

# names_source returns the length of the start of a statement about the database source, with its name; otherwise 0.
function names_source(    head, n) {
	head = tolower(substr(held, 1, 400)); gsub(/[\t\r\n]/, " ", head)
	if (!match(head, /^(create|drop|alter|alter role [^ ]+ in|(comment|grant|revoke)[a-z, ]* on) +database +(if +exists +)?/)) return 0
	n = RLENGTH; head = substr(head, n + 1)
	if (!match(head, /^("[^"]*"|[^ ]+)/)) return 0
	n += RLENGTH; head = substr(head, 1, RLENGTH); gsub(/"/, "", head)
	return head == source ? n : 0
}

function redirect(n,    after) {
	if (shape !~ /^ALTER DATABASE [^ ]+ (RE)?SET /) return replace("SELECT")
	after = substr(held, n + 1); held = substr(held, 1, n)
	replace("ALTER DATABASE $slipway_sql$ || quote_ident(current_database()) || $slipway_sql$")
	held = held after
	wrap("", "")
}

# connect returns what stands for the command that connects to a database: SQL that gives the session the settings of a
# new one. pg_dump writes an unusual name as a connection string.
function connect(text,    name) {
	name = tolower(text); connected = preamble = 1; next_escapes = 0
	sub(/^[^ \t]*[ \t]*(-reuse-previous=on[ \t]+)?/, "", name)
	if (match(name, /^("[^"]*"|[^ \t\r;]+)/)) name = substr(name, 1, RLENGTH)
	gsub(/["']|dbname=/, "", name)
	if (connections != "") print (name ~ /^$|[=:]/ ? "-" : name) >connections
	else if (source == "") stop("connects to another database; dump and import one database at a time")
	if (open) return ""
	return "RESET SESSION AUTHORIZATION; RESET ALL; " as_app "SELECT set_config(k, substr(c, length(k) + 2), false) " \
		"FROM pg_db_role_setting, pg_database d, unnest(setconfig) c, split_part(c, '=', 1) k " \
		"WHERE d.oid = setdatabase AND datname = current_database() AND setrole = 0 AND k !~ '^(role|default_transaction_.*)$' " \
		"AND k NOT IN (SELECT name FROM pg_settings WHERE context <> 'user');"
}

# Only psql knows which branch of \if it takes. So each begins in the same state, and in_transaction is -1 afterwards if
# those that do not quit end in different states.
function follow_branches(text) {
	if (text ~ /^\\if[ \t]/) { began_in[++branches] = in_transaction; ends_in[branches] = ""; has_else[branches] = 0 }
	if (text ~ /^\\(q|quit)[ \t\r]*$/) quits = 1
	if (text !~ /^\\(elif|else|endif)/ || !branches) return
	end_branch()
	if (text ~ /^\\else/) has_else[branches] = 1
	if (text !~ /^\\endif/) return
	if (!has_else[branches]) end_branch()
	in_transaction = ends_in[branches--] + 0
}

function end_branch() {
	if (!quits) ends_in[branches] = ends_in[branches] == "" || ends_in[branches] == in_transaction + 0 ? in_transaction + 0 : -1
	in_transaction = began_in[branches]; quits = 0
}

# adapt_command returns what psql gets instead of one of its commands.
function adapt_command(text) {
	if (text ~ /^\\(c|connect)([ \t\r]|$)/) return connect(text)
	if (text ~ /^\\(q|quit)[ \t\r]*$/ && !branches) { ended = 1; return "" }
	if (text ~ /^\\(un)?restrict /) restricted = text ~ /^\\r/
	else if (restricted && unrestricted) stop("has a command of psql after \\restrict, which forbids them")
	if (text ~ /^\\(un)?restrict / && unrestricted) return ""
	follow_branches(text)
	if (text ~ /^\\set[ \t]+AUTOCOMMIT[ \t]/) manual = toupper(text) ~ /[ \t]'?(OFF|FALSE|NO|0)'?[ \t\r]*$/
	return text
}

# A newer pg_dump turns off features that an older server lacks. It does that in a preamble of nothing but settings,
# which begins with statement_timeout. Without its comments, a dump cannot be told from a file that someone wrote, so only
# the one such setting that exists today is recognised there.
function is_optional_setting() {
	if (setting == "") preamble = 0
	else if (shape == "SET STATEMENT_TIMEOUT = 0") preamble = 1
	return preamble && shape ~ /^SET [A-Z_]+ = (0|OFF|FALSE)$/ && (dumped || setting == "transaction_timeout")
}

# A savepoint does not end the effect of SET LOCAL. So the value from before is kept in a setting of its own, after an
# equals sign, and end_locals returns the SQL that puts all such values back.
function keep_local(    kept) {
	kept = "'slipway." setting "'"
	if (!local) {
		if (setting in locals) held = "SELECT set_config(" kept ", '', false); " held
		return
	}
	locals[setting] = 1
	held = "SELECT set_config(" kept ", coalesce(nullif(current_setting(" kept ", true), ''), " \
		"concat('=', current_setting('" setting "', true))), false); " held (in_transaction ? "" : end_locals())
}

function end_locals(    name, sql) {
	for (name in locals) sql = sql "; SELECT set_config('" name "', substr(v, 2), false), set_config('slipway." name "', '', false) " \
		"FROM current_setting('slipway." name "', true) v WHERE v <> ''"
	return sql
}

# If AUTOCOMMIT is off, psql begins a transaction by itself.
function adapt_beginning() {
	if (nested && manual && !in_transaction) { out = out "SAVEPOINT slipway; "; in_transaction = 1 }
}

function check_transaction() {
	if (in_transaction < 0) stop("is in a transaction or not, depending on an earlier \\if; pipe this file into: slipway resources console")
}

# As in the server, a BEGIN inside a transaction does nothing, and neither does a COMMIT or a ROLLBACK outside of one.
function begin_transaction(    modes) {
	check_transaction()
	modes = shape; sub(/^(BEGIN|START)( WORK| TRANSACTION)?/, "", modes)
	replace((in_transaction ? "SELECT" : "SAVEPOINT slipway") (modes == "" ? "" : "; SET TRANSACTION" modes))
	in_transaction = 1
}

function end_transaction(    chained) {
	check_transaction()
	chained = shape ~ /AND CHAIN$/
	if (!in_transaction && !chained) return replace("SELECT")
	replace((shape ~ /^(ROLLBACK|ABORT)/ ? "ROLLBACK TO slipway; " : "") "RELEASE slipway" end_locals() \
		(chained ? "; SAVEPOINT slipway" : ""))
	in_transaction = chained
}

# pg_dump 18 gives the constraint NOT NULL of an inherited column a line of its own, which only Postgres 18 understands.
function move_not_nulls(    lines, n, i, table, text, after, column, left) {
	text = shape; left = gsub(/[(,] NOT NULL /, "", text)
	n = split(held, lines, "\n"); text = table = lines[1]
	sub(/^CREATE ([A-Z]+ )?TABLE /, "", table); sub(/ \($/, "", table)
	for (i = 2; i <= n; i++) {
		column = lines[i]
		if (!sub(/^    NOT NULL /, "", column)) { text = text "\n" lines[i]; continue }
		if (!sub(/,$/, "", column) && match(text, /,\n*$/)) text = substr(text, 1, RSTART - 1) substr(text, RSTART + 1)
		text = text "\n"; after = after "; ALTER TABLE ONLY " table " ALTER " column " SET NOT NULL"; left--
	}
	if (!left) held = text after
}

function adapt_dumped() {
	if (held ~ /^CREATE SCHEMA / && shape !~ /^CREATE SCHEMA IF /) {
		held = "CREATE SCHEMA IF NOT EXISTS " substr(held, 15)
	} else if (shape ~ /^(DROP |ALTER (FOREIGN )?TABLE .* DROP (CONSTRAINT|DEFAULT)|SELECT PG_CATALOG\.LO_UNLINK)/ && shape !~ /^DROP (DATABASE|INDEX CONCURRENTLY)/) {
		ignore("undefined_table OR undefined_object OR undefined_function OR undefined_column OR invalid_schema_name")
	} else if (version < 180000 && shape ~ /^CREATE ([A-Z]+ )?TABLE .*[(,] NOT NULL .* INHERITS /) {
		move_not_nulls()
	} else if (shape ~ /^CREATE POLICY /) {
		wrap("LOOP BEGIN", "EXIT; EXCEPTION WHEN undefined_object THEN IF SQLERRM !~ '^role \"' THEN RAISE; END IF; " \
			(as_app == "" ? "" : "SET ROLE NONE; ") \
			"EXECUTE format('CREATE ROLE %I', substring(SQLERRM FROM '\"(.*)\"')); " as_app "END; END LOOP;")
	} else if (shape ~ /^(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES|SET SESSION AUTHORIZATION|COMMENT ON EXTENSION|ALTER .* OWNER TO) /) {
		ignore("undefined_object OR invalid_parameter_value OR insufficient_privilege")
	} else if (shape ~ /^SELECT \* FROM PG_CATALOG\.PG_RESTORE_(RELATION|ATTRIBUTE|EXTENDED)_STATS\(/) {
		replace("SELECT") # an older server lacks these functions, and each import ends with ANALYZE
	}
}

function adapt_statement(    optional, n) {
	optional = is_optional_setting()
	if (shape ~ /^CREATE EXTENSION[ "]/) note_extension()
	if (connections != "" && !connected && shape ~ /^(CREATE TABLE|INSERT|COPY)/) print "-" >connections
	if (holding && source != "" && (n = names_source())) redirect(n)
	else if (holding && nested && shape ~ /^(BEGIN|START TRANSACTION)( |$)/) begin_transaction()
	else if (holding && nested && shape ~ /^(COMMIT|END|ROLLBACK|ABORT)( WORK| TRANSACTION)?( AND( NO)? CHAIN)?$/) end_transaction()
	else if (holding && optional) ignore("undefined_object")
	else if (holding && as_app != "" && shape ~ /^CREATE EXTENSION[ "]/) held = "SET ROLE NONE; " held "; " as_app
	else if (holding && dumped) adapt_dumped()
	if (holding && nested && setting != "") keep_local()
}
