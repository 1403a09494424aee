# This finds out from its statements whether a dump is of one database that it names. If so, it prints 1 or 0, a space
# and the name in lower case. The 1 means that a table, column or alias has that name too. It exits with 65 if such a
# dump cannot be loaded under another name. The variable APP of the environment is the app's database.
#
# Each place that may have to change is written to the file EDITS, for mysql_redirect.awk: the line and column where it
# begins, those where the next text begins, its kind, and the name of its database. The kinds are "statement" for one
# that creates or drops the database, "name", "guess" for a qualifier that is a database unless a table has the same
# name, and those of mysql_adapt.awk.
#
# A line may have many megabytes. "text_line" has the part of it after the column "base", and is read at "at".

BEGIN {
	delimiter = ";"; escapes = next_escapes = 1; app = tolower(ENVIRON["APP"]); selected = app; edits = ENVIRON["EDITS"]
	word = "[A-Za-z0-9_$\200-\377]+"
	printf "" >edits
	other["new"] = other["old"] = 1
}

function edit(from, column, kind, name) { print from, column, line, base + at, kind, name >edits }

function count(name) {
	if (name in databases || name ~ /^(mysql|sys|information_schema|performance_schema)$/) return
	databases[name] = 1; several = source != ""; source = name
}

function end_statement() {
	end_assignment(); escapes = next_escapes
	if (blanked != "") edit(began_line, began_column, "statement", blanked)
	blanked = expects = first = previous = ""
	gap_line = began_line = tokens = rows = depth = table = joined = targeted = dots = 0
}

# database takes the name that a statement about a database expects.
function database(name, spelled) {
	if (expects == "create" || expects == "drop") blanked = name
	else if (expects == "nested") obstacle[name] = "line " line " creates or drops it inside another statement"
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
	} else if (tokens == 1 && !compound && key == "DELIMITER") {
		if (split(substr(text_line, at, 200), fields, /[ \t\r'"`]+/) > 1 && fields[2] != "") delimiter = fields[2]
		drop_gap(); until = "\n"; end_statement()
	} else if (adapt_keyword(key)) {
		return
	} else if (tokens == 1 && !compound && key ~ /^(USE|CONNECT)$/) {
		expects = "use"
	} else if (key ~ /^(DATABASE|SCHEMA)$/ && previous ~ /^(CREATE|DROP|REPLACE|ALTER)$/) {
		expects = about_database()
	} else if (!compound && !targeted && (first == "CREATE" ? key ~ /^(TABLE|VIEW)$/ : key == "INTO" && first ~ /^(INSERT|REPLACE)$/)) {
		expects = "target"; targeted = table = 1
	} else if (key ~ /^VALUES?$/ && first ~ /^(INSERT|REPLACE)$/ && !depth && !rows && expects == "") {
		rows = 1; table = 0; head_in = selected
		head = began_line == line && began_column == 1 && !base && !qualified ? substr(text_line, 1, at - 1) : ""
		skip_rows()
	} else if (expects == "" || key !~ /^(IF|NOT|EXISTS)$/) {
		if (delimiter != ";" && first ~ /^(CREATE|ALTER)$/ && !targeted && key ~ /^(TRIGGER|PROCEDURE|FUNCTION|EVENT|PACKAGE)$/) compound = 1
		if (delimiter != ";" && key == "ATOMIC") compound = 1
		if (key ~ /^(PREPARE|IMMEDIATE)$/) dynamic = 1
		clause(key); identifier(spelled)
	}
	previous = key
}

# literal takes a string, which may be SQL that the dump or one of its routines runs later.
function literal(value,    name) {
	value = tolower(value)
	if (value !~ /\.|database|schema|exists/) return
	while (match(value, word "`?\\.|(database|schema|exists) +`?" word)) {
		name = substr(value, RSTART, RLENGTH); value = substr(value, RSTART + RLENGTH)
		gsub(/^.* |[`.]/, "", name)
		in_string[name] = "line " line " names it in a string that may be run as SQL"
	}
}

# enclosed takes a part of a comment, a string or a quoted name.
function enclosed(    window, n, sign) {
	window = substr(text_line, at)
	if (until == "\n") { at = size + 1; return }
	if (until == "*/") {
		n = index(window, until); at = n ? at + n + 1 : size + whole
		if (n) until = ""
		return
	}
	if (rows && escapes && until == "'" && match(window, /^([^'\\]|\\.|'')+/)) { at += RLENGTH; return }
	n = index(window, until); sign = escapes && until != "`" ? index(window, "\\") : 0
	if (sign && (!n || sign < n)) n = sign
	if (n != 1) {
		if (n) window = substr(window, 1, n - 1)
		at += length(window)
		return add_text(window)
	}
	if (n == sign || substr(window, 2, 1) == until) { at += 2; return add_text(substr(window, 2, 1)) }
	sign = until; until = previous = ""; tokens++; at++
	add_to_assignment(sign text sign)
	if (sign == "`" || expects != "" || sign == "\"" && (dots || substr(text_line, at, 1) == ".")) identifier(text)
	else if (!rows) literal(text)
}

function add_text(more) { if ((!rows || until == "`") && length(text) < 65536) text = text more }

# all_rows guesses where one of the last rows of a text ends, and returns that length if the guess is right. gawk tests a
# pattern ten times faster than it finds the length of a match.
function all_rows(window,    n, from) {
	n = length(window); from = n > 400 ? n - 400 : 0
	n = whole ? n - 1 : from + index(substr(window, from + 1), "),(")
	return substr(window, 1, n) ~ /^([ ,]*\(([^'"`#;\\\/().-]|[0-9]\.|-[0-9]\.?|'([^'\\]|\\.)*')*\))+$/ ? n : 0
}

# skip_rows takes as many plain values as it can at once: whole rows, or values of a row with their commas.
function skip_rows(    window, n) {
	if (delimiter != ";") return 0
	window = substr(text_line, at)
	if (escapes && !depth && (n = all_rows(window))) return at += n
	if (!escapes) match(window, /^([ ,]*\(([^'"`#;\\\/().-]|[0-9]\.|-[0-9]\.?|'[^']*')*\))*/)
	else if (!depth) match(window, /^([ ,]*\(([^'"`#;\\\/().-]|[0-9]\.|-[0-9]\.?|'([^'\\]|\\.)*')*\))*/)
	else match(window, /^(([^'"`#;\\\/().,-]|[0-9]\.|-[0-9]\.?|'([^'\\]|\\.)*')*,)*/)
	at += RLENGTH
	return RLENGTH
}

# blank takes white space, or the start of a comment. The server runs what is in a comment with a version. "gap_line" and
# "gap_column" are where those before the next statement begin.
function blank(window,    column) {
	column = base + at
	if (match(window, /^([ \t\r]+|\*\/)/)) at += RLENGTH
	else if (window ~ /^(#|--([ \t\r]|$))/ || !tokens && window ~ /^--/) until = "\n"
	else if (window ~ /^\/\*/ && (window !~ /^\/\*M?!/ || window ~ /^\/\*M?!999999/)) { until = "*/"; at += 2 }
	else return 0
	if (!gap_line && !began_line && window !~ /^\/\*M?!/) { gap_line = line; gap_column = column }
	return 1
}

function token(    window, n, sign) {
	if (rows && skip_rows()) return
	window = substr(text_line, at, 200); n = index(window, delimiter); sign = substr(window, 1, 1)
	if (n == 1 || window ~ /^\\[gG]/) { end_statement(); compound = 0; at += n == 1 ? length(delimiter) : 2; return }
	if (sign == ";") { end_statement(); at++; return }
	if (blank(window)) return
	if (!began_line) { began_line = line; began_column = base + at; qualified = 0 }
	if (n) window = substr(window, 1, n - 1)
	token_line = line; token_column = base + at
	if (sign ~ /['"`]/) { until = sign; text = ""; at++; return }
	if (match(window, /^\/\*M?![0-9]*/)) { at += RLENGTH; return }
	if (window ~ /^\\q/) return quit()
	if (window ~ /^\\[ur]/) { expects = "use"; at += 2; return }
	n = (expects == "use" ? match(window, /^[^ \t\r;*]+/) : match(window, /^(@+[A-Za-z0-9_$.]*|[A-Za-z0-9_$\200-\377]+)/)) ? RLENGTH : 0
	at += n ? n : 1
	add_to_assignment(n ? substr(window, 1, n) : sign)
	if (!n) punctuation(sign)
	else if (sign != "@") unquoted(substr(window, 1, n))
}

function punctuation(sign) {
	if (sign == ".") qualified = 1
	else dots = 0
	if (sign == "(") outside[++depth] = table
	else if (sign == ")" && depth) table = outside[depth--]
}

# A dump may have millions of statements that begin alike. head is that beginning, and head_in the database that it was in.
function begin_line() {
	if (is_warning()) {
		at = size + 1; edit(line, 1, "nothing", "")
	} else if (!began_line && head != "" && substr(text_line, 1, length(head)) == head && head_in == selected) {
		at += length(head); began_line = line; first = "INSERT"; rows = tokens = targeted = 1
	}
}

# Until the last piece of a line, each step has at least 512 bytes before it.
function piece(more, last) {
	if (ended) return
	if (offset) { base += at - 1; text_line = substr(text_line, at) more } else { base = 0; text_line = more }
	size = length(text_line); at = 1; whole = last
	if (!offset && until == "") begin_line()
	while (!ended && at <= size - (last ? 0 : 512)) if (until != "") enclosed(); else token()
	if (last && until == "\n") until = ""
}

END {
	end_statement(); end_dump()
	if ("mysql" in used) why = "the dump would replace the accounts of this server; dump it without the database mysql"
	else if (several || !(source in used || source in created && source in written)) exit
	else if (source in obstacle) why = obstacle[source]
	else if (dynamic && source != app && source in in_string) why = in_string[source]
	else { print (source in other) + 0, source; exit }
	if (why ~ /^line/) why = "the dump is of the database " source ", and cannot be loaded into " ENVIRON["APP"] ", which the app uses: " why "; remove the name there"
	print why "; nothing was imported" >"/dev/stderr"
	exit 65
}
