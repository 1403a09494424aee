# This adapts SQL to the database that it is loaded into. Strings, bodies of functions and rows stay as they are, and
# each line keeps its number.
#
# With nested, the SQL runs in a transaction, so its own transactions become savepoints.
# With dumped, it is from pg_dump: owners and grants of unknown roles are left out, roles of policies are created, and
# schemas may exist. What a dump made with --clean drops may be missing.
# With as_app, it runs as the role that this statement sets, and creates only extensions and those roles as the superuser.
# The names of the extensions that it creates are written to the file extensions.
# With source, it is of that one database, which it connects to. It stays in the current one instead, which gets the
# settings of that database. With connections, the databases that it connects to are only written to that file, and so is
# "-" if it writes before it connects.

# take moves n bytes from the rest of the line to the output.
function take(n) { out = out substr(rest, 1, n); rest = substr(rest, n + 1) }

function wrap(before, after) {
	out = out "DO $slipway$ BEGIN " before " EXECUTE $slipway_sql$"
	suffix = "$slipway_sql$; " after " END $slipway$;"
}

function note_extension(    name) {
	name = tolower(substr(rest, 1, 200))
	sub(/^create[ \t]+extension[ \t]+(if[ \t]+not[ \t]+exists[ \t]*)?"?/, "", name)
	if (match(name, /^[a-z0-9_-]+/)) print substr(name, 1, RLENGTH) >extensions
}

# names_source returns the length of the start of a statement about the database source, with its name; otherwise 0.
function names_source(    head, n) {
	head = tolower(substr(rest, 1, 400))
	if (!match(head, /^(create|drop|alter|alter role [^ ]+ in|(comment|grant|revoke)[a-z, \t]* on)[ \t]+database[ \t]+(if[ \t]+exists[ \t]+)?/)) return 0
	n = RLENGTH; head = substr(head, n + 1)
	if (!match(head, /^("[^"]*"|[^ \t\r;]+)/)) return 0
	n += RLENGTH; head = substr(head, 1, RLENGTH); gsub(/"/, "", head)
	return head == source ? n : 0
}

function redirect(n) {
	if (toupper(substr(rest, 1, n + 20)) !~ /^ALTER[ \t]+DATABASE.*[ \t](RE)?SET[ \t]/) return wrap("IF false THEN", "END IF;")
	wrap("", "")
	out = out "ALTER DATABASE $slipway_sql$ || quote_ident(current_database()) || $slipway_sql$"
	rest = substr(rest, n + 1)
}

# connect takes the command that connects to a database. pg_dump writes an unusual name as a connection string.
function connect(    name) {
	name = tolower(rest); rest = ""; connected = 1
	sub(/^[^ \t]*[ \t]*(-reuse-previous=on[ \t]+)?/, "", name)
	if (match(name, /^("[^"]*"|[^ \t\r;]+)/)) name = substr(name, 1, RLENGTH)
	gsub(/["']|dbname=/, "", name)
	if (connections != "") print (name ~ /^$|[=:]/ ? "-" : name) >connections
	else if (source == "") {
		print "line " NR " connects to another database; dump and import one database at a time" >"/dev/stderr"
		exit 1
	}
}

function begin_statement(    head) {
	open = 1; words = ""
	head = toupper(substr(rest, 1, 80))
	kind = head ~ /^COPY[ \t]/ ? "copy" : head ~ /^CREATE/ ? "create" : ""
	if (head ~ /^SET STANDARD_CONFORMING_STRINGS/) escapes = head ~ /OFF/
	if (head ~ /^CREATE[ \t]+EXTENSION[ \t]/) note_extension()
	if (connections != "" && !connected && head ~ /^(CREATE[ \t]+TABLE|INSERT|COPY)[ \t]/) print "-" >connections
	if (atomic) {
		atomic = head !~ /^END[ \t\r]*(;|$)/
	} else if (source != "" && names_source()) {
		redirect(names_source())
	} else if (nested && match(head, /^(BEGIN|COMMIT|END|ROLLBACK|START)([ \t]+(WORK|TRANSACTION))?[ \t]*;/)) {
		out = out (head ~ /^ROLLBACK/ ? "ROLLBACK TO slipway" : "RELEASE slipway; SAVEPOINT slipway")
		rest = substr(rest, RLENGTH)
	} else if (as_app != "" && head ~ /^CREATE[ \t]+EXTENSION/) {
		out = out "SET ROLE NONE; "; suffix = " " as_app
	} else if (dumped && rest ~ /^CREATE SCHEMA / && rest !~ /^CREATE SCHEMA IF /) {
		take(14); out = out "IF NOT EXISTS "
	} else if (dumped && rest ~ /^(DROP |ALTER (FOREIGN )?TABLE .* DROP (CONSTRAINT|DEFAULT)|SELECT pg_catalog\.lo_unlink)/ && rest !~ /^DROP DATABASE/) {
		wrap("", "EXCEPTION WHEN undefined_table OR undefined_object OR undefined_function OR undefined_column OR invalid_schema_name THEN NULL;")
	} else if (dumped && rest ~ /^CREATE POLICY /) {
		wrap("LOOP BEGIN", "EXIT; EXCEPTION WHEN undefined_object THEN IF SQLERRM !~ '^role \"' THEN RAISE; END IF; " \
			(as_app == "" ? "" : "SET ROLE NONE; ") \
			"EXECUTE format('CREATE ROLE %I', substring(SQLERRM FROM '\"(.*)\"')); " as_app "END; END LOOP;")
	} else if (dumped && rest ~ /^(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES|SET SESSION AUTHORIZATION|COMMENT ON EXTENSION|ALTER .* OWNER TO) /) {
		wrap("", "EXCEPTION WHEN undefined_object OR invalid_parameter_value OR insufficient_privilege THEN NULL;")
	}
}

function end_statement() {
	words = toupper(words)
	if (kind == "copy" && words ~ /FROM[ \t]+STDIN/) rows = 1
	if (kind == "create" && words ~ /BEGIN[ \t\r]+ATOMIC/ && words !~ /ATOMIC[ \t\r]+END/) atomic = 1
	out = out suffix; suffix = ""; open = 0
}

# command takes a command of psql, which has the rest of the line.
function command() {
	if (rest ~ /^\\(c|connect)([ \t]|$)/) return connect()
	if (rest ~ /^\\(q|quit)[ \t\r]*$/) { rest = ""; ended = 1 }
	if (tolower(rest) ~ /^\\copy .*from[ \t]+stdin/) rows = 1
	if (rest ~ /^\\g/) open = 0
	take(length(rest))
}

# quoted takes what is left of a string, a quoted name or a comment.
function quoted(    n) {
	if (until == "\\") n = match(rest, /^([^'\\]|\\.|'')*'/) ? RLENGTH : 0
	else if ((n = index(rest, until)) > 0) n += length(until) - 1
	if (n) until = ""
	take(n ? n : length(rest))
}

# token takes everything up to and with the next sign that changes how the rest is read.
function token(    sign, before) {
	if (!match(rest, /[;'"\\]|--|\/\*|\$([A-Za-z_][A-Za-z_0-9]*)?\$/)) { RSTART = length(rest) + 1; RLENGTH = 0 }
	sign = substr(rest, RSTART, RLENGTH); before = substr(rest, 1, RSTART - 1)
	if (kind != "") words = words " " before
	take(RSTART - 1)
	if (sign == "\\") return command()
	if (sign == "--") return take(length(rest))
	take(length(sign))
	if (sign == ";") end_statement()
	else if (sign == "/*") until = "*/"
	else if (sign == "'" && (escapes || before ~ /(^|[^A-Za-z_0-9])[eE]$/)) until = "\\"
	else if (sign !~ /^\$/ || before !~ /[A-Za-z_0-9]$/) until = sign
}

ended { next }
rows { print; if ($0 == "\\." || $0 == "\\.\r") rows = 0; next }
!open && until == "" && /^INSERT / && !/[$\\]|\/\*|--/ {
	rest = $0
	gsub(/'[^']*'|"[^"]*"/, "", rest)
	if (rest ~ /^[^;'"]*;$/) { print; next }
}
{
	rest = $0; out = ""
	while (rest != "") {
		if (until != "") quoted()
		else if (!open && match(rest, /^[ \t\r]+/)) take(RLENGTH)
		else if (!open && rest !~ /^(--|\/\*|\\)/) begin_statement()
		else token()
	}
	print out
}
END { if (open) print ";" }
