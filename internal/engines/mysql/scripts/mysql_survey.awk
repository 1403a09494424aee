# This finds out from its statements whether a dump is of one database that it names. If so, it prints 1 or 0, a space
# and the name in lower case. The 1 means that a table, column or alias has that name too. It exits with 65 if such a
# dump cannot be loaded under another name. The variable APP of the environment is the app's database.
#
# Each place that may name a database is written to the file EDITS, for mysql_redirect.awk: the line and column where it
# begins, those where the next text begins, its kind, and the name. The kinds are "statement" for one that creates or
# drops the database, "name", and "guess" for a qualifier that is a database unless a table has the same name.
#
# A line may have many megabytes, so it is read through a small window at the column "at".

BEGIN {
	delimiter = ";"; escapes = 1; app = tolower(ENVIRON["APP"]); selected = app; edits = ENVIRON["EDITS"]
	word = "[A-Za-z0-9_$\200-\377]+"
	printf "" >edits
	other["new"] = other["old"] = 1
}

function edit(line, column, kind, name) { print line, column, NR, at, kind, name >edits }

function count(name) {
	if (name in databases || name ~ /^(mysql|sys|information_schema|performance_schema)$/) return
	databases[name] = 1; several = source != ""; source = name
}

function end_statement() {
	if (blanked != "") edit(began_line, began_column, "statement", blanked)
	blanked = expects = first = previous = ""
	began_line = tokens = rows = depth = table = joined = targeted = dots = sets_mode = 0
}

# database takes the name that a statement about a database expects.
function database(name, spelled) {
	if (expects == "create" || expects == "drop") blanked = name
	else if (expects == "nested") obstacle[name] = "line " NR " creates or drops it inside another statement"
	else edit(token_line, token_column, "name", name)
	if (expects == "create") {
		if (name in created && created[name] != spelled) count(spelled " again")
		created[name] = spelled; count(name)
	}
	if (expects != "use") { expects = ""; return }
	used[selected = name] = 1; count(name)
	end_statement()
}

# identifier takes the name of anything.
function identifier(spelled,    name, after, target) {
	name = tolower(spelled); after = substr(text_line, at, 200)
	if (expects != "" && expects != "target") return database(name, spelled)
	if (expects == "target") {
		expects = ""; target = after ~ /^\./ ? name : selected
		written[target] = 1; count(target)
	}
	if (after !~ /^\./) {
		if (!rows) other[name] = 1
	} else if (!dots) {
		edit(token_line, token_column, table || after ~ "^\\.(`[^`]*`|\"[^\"]*\"|" word ")[.(]" ? "name" : "guess", name)
	}
	dots = after ~ /^\./
}

# clause notes whether the names after a keyword are those of tables, or are in expressions.
function clause(key) {
	if (key ~ /^(JOIN|SELECT)$/) joined = 1
	if (key == "ON") table = !joined
	else if (key == "UPDATE") table = previous != "KEY"
	else if (key ~ /^(FROM|JOIN|INTO|TABLES?|VIEW|REFERENCES|TRIGGER|PROCEDURE|FUNCTION|EVENT|SEQUENCE|CALL|TRUNCATE)$/) table = 1
	else if (key ~ /^(SELECT|WHERE|SET|BY|HAVING|VALUES|ROW|RETURN|BEGIN|CHECK)$/) table = 0
}

function about_database() {
	if (previous == "ALTER" || first == "SHOW") return "rename"
	if (compound || tokens != (previous == "REPLACE" ? 4 : 2)) return "nested"
	return previous == "DROP" ? "drop" : "create"
}

# unquoted takes a keyword or a name.
function unquoted(spelled,    key) {
	key = toupper(spelled)
	if (++tokens == 1) first = key
	if (dots || expects == "use" || substr(text_line, at, 1) == ".") {
		if (dots || spelled !~ /^[0-9]+$/) identifier(spelled)
	} else if (tokens == 1 && key == "DELIMITER") {
		if (split(substr(text_line, at, 200), fields, /[ \t\r'"`]+/) > 1 && fields[2] != "") delimiter = fields[2]
		at = size + 1; end_statement()
	} else if (tokens == 1 && !compound && key ~ /^(USE|CONNECT)$/) {
		expects = "use"
	} else if (key ~ /^(DATABASE|SCHEMA)$/ && previous ~ /^(CREATE|DROP|REPLACE|ALTER)$/) {
		expects = about_database()
	} else if (!compound && !targeted && (first == "CREATE" ? key ~ /^(TABLE|VIEW)$/ : key == "INTO" && first ~ /^(INSERT|REPLACE)$/)) {
		expects = "target"; targeted = table = 1
	} else if (key ~ /^VALUES?$/ && first ~ /^(INSERT|REPLACE)$/ && !depth && !rows && expects == "") {
		rows = 1; table = 0; head_in = selected
		head = began_line == NR && began_column == 1 && !qualified ? substr(text_line, 1, at - 1) : ""
		skip_rows()
	} else if (expects == "" || key !~ /^(IF|NOT|EXISTS)$/) {
		if (key == "BEGIN" && delimiter != ";") compound = 1
		if (key ~ /^(PREPARE|IMMEDIATE)$/) dynamic = 1
		clause(key); identifier(spelled)
	}
	previous = key
}

# literal takes a string, which may be SQL that the dump or one of its routines runs later.
function literal(value,    name) {
	if (sets_mode && toupper(value) ~ /NO_BACKSLASH_ESCAPES/) escapes = 0
	value = tolower(value)
	while (match(value, word "`?\\.|(database|schema|exists) +`?" word)) {
		name = substr(value, RSTART, RLENGTH); value = substr(value, RSTART + RLENGTH)
		gsub(/^.* |[`.]/, "", name)
		in_string[name] = "line " NR " names it in a string that may be run as SQL"
	}
}

# enclosed takes a part of a comment, a string or a quoted name.
function enclosed(    window, n, sign) {
	window = substr(text_line, at, 1024)
	if (until == "*/") {
		n = index(window, until); at += n ? n + 1 : 1023
		if (n) until = ""
		return
	}
	n = index(window, until); sign = escapes && until != "`" ? index(window, "\\") : 0
	if (sign && (!n || sign < n)) n = sign
	if ((!rows || until == "`") && length(text) < 65536) text = text (n ? substr(window, 1, n - 1) : window)
	at += n ? n : 1024
	if (!n) return
	if (n == sign || substr(text_line, at, 1) == until) { text = text substr(text_line, at++, 1); return }
	sign = until; until = previous = ""; tokens++
	if (sign == "`" || expects != "" || sign == "\"" && (dots || substr(text_line, at, 1) == ".")) identifier(text)
	else if (!rows) literal(text)
}

# skip_rows takes the rest of a line at once, if it has nothing but plain values and perhaps the end of their statement.
function skip_rows(    rest, n) {
	rest = substr(text_line, at)
	if (escapes) gsub(/\\./, "", rest)
	gsub(/'[^']*'/, "", rest)
	n = index(rest, ";")
	if (delimiter != ";" || rest ~ /['"`#\\]|--|\/\*|[A-Za-z_]\./ || n && substr(rest, n + 1) !~ /^[ \t\r]*$/) return
	at = size + 1
	if (n) end_statement()
}

# blank takes white space, or the start of a comment. The server runs what is in a comment with a version.
function blank(window) {
	if (match(window, /^([ \t\r]+|\*\/)/)) at += RLENGTH
	else if (window ~ /^(#|--([ \t\r]|$))/ || !tokens && window ~ /^--/) at = size + 1
	else if (window ~ /^\/\*/ && (window !~ /^\/\*M?!/ || window ~ /^\/\*M?!999999/)) { until = "*/"; at += 2 }
	else return 0
	return 1
}

function token(    window, n, sign) {
	window = substr(text_line, at, 200); n = index(window, delimiter); sign = substr(window, 1, 1)
	if (n == 1 || window ~ /^\\[gG]/) { end_statement(); compound = 0; at += n == 1 ? length(delimiter) : 2; return }
	if (sign == ";") { end_statement(); at++; return }
	if (blank(window)) return
	if (!began_line) { began_line = NR; began_column = at; qualified = 0 }
	if (n) window = substr(window, 1, n - 1)
	if (first == "SET" && tolower(window) ~ /^(@@([a-z]+\.)?)?sql_mode *:?=/) sets_mode = escapes = 1
	token_line = NR; token_column = at
	if (sign ~ /['"`]/) { until = sign; text = ""; at++ }
	else if (window ~ /^\\[ur]/) { expects = "use"; at += 2 }
	else if (match(window, /^(\/\*M?![0-9]*|@+[A-Za-z0-9_$.]*)/)) at += RLENGTH
	else if (match(window, expects == "use" ? "^[^ \t\r;*]+" : "^" word)) { at += RLENGTH; unquoted(substr(window, 1, RLENGTH)) }
	else punctuation(sign)
}

function punctuation(sign) {
	at++
	if (sign == ".") qualified = 1
	else dots = 0
	if (sign == "(") outside[++depth] = table
	else if (sign == ")" && depth) table = outside[depth--]
}

# A dump may have millions of statements that begin alike. head is that beginning, and head_in the database that it was in.
!tokens && until == "" && /^mysqldump: / { next }
{
	text_line = $0; size = length(text_line); at = 1
	if (until == "" && !began_line && head != "" && substr(text_line, 1, length(head)) == head && head_in == selected) {
		at += length(head); began_line = NR; first = "INSERT"; rows = tokens = targeted = 1
	}
	if (rows && until == "") skip_rows()
	while (at <= size) if (until != "") enclosed(); else token()
}

END {
	end_statement()
	if ("mysql" in used) why = "the dump would replace the accounts of this server; dump it without the database mysql"
	else if (several || !(source in used || source in created && source in written)) exit
	else if (source in obstacle) why = obstacle[source]
	else if (dynamic && source != app && source in in_string) why = in_string[source]
	else { print (source in other) + 0, source; exit }
	if (why ~ /^line/) why = "the dump is of the database " source ", and cannot be loaded into " ENVIRON["APP"] ", which the app uses: " why "; remove the name there"
	print why "; nothing was imported" >"/dev/stderr"
	exit 65
}
