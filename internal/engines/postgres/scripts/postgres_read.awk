# This splits SQL into statements as psql does, and copies it to the output. It calls postgres_adapt.awk for each
# command of psql, and at the beginning and the end of each statement.
#
# "rest" has the input that is left of the current line's pieces. A statement is held back in "held", unless it is one
# that only changes rows, or is very long. Its "shape" is its text in upper case, with single spaces, without comments,
# and with "?" in quotes that have more than a word. So nothing in a string or a comment can be taken for a keyword.

function stop(why) {
	print "line " line " " why >"/dev/stderr"
	ended = stopped = 1
	exit 1
}

# take passes on n bytes of the input, and returns them.
function take(n,    text) {
	text = substr(rest, 1, n); rest = substr(rest, n + 1)
	if (!holding) out = out text
	else if (length(held = held text) > 32768) release()
	return text
}

function release() { out = out held; held = ""; holding = 0 }

function add_to_shape(text) {
	if (!open || bulk) return
	if (length(shape = shape text) > 65536) shape = substr(shape, 1, 1024) substr(shape, 60000)
}

function begin_statement() {
	adapt_beginning()
	open = 1; before = ""
	shape = toupper(substr(rest, 1, 7))
	bulk = shape ~ /^(INSERT|UPDATE|DELETE)[ \t\r\n]/
	holding = !bulk
	if (!bulk) shape = ""
}

function end_statement() {
	if (!open) return
	shape = toupper(shape); gsub(/[ \t\r\n\f]+/, " ", shape); sub(/ $/, "", shape)
	if (atomic) {
		atomic = shape != "END"
	} else {
		atomic = shape ~ /^CREATE (OR REPLACE )?(FUNCTION|PROCEDURE)[ "].*[ )'"]BEGIN ATOMIC( |$)/ && shape !~ / ATOMIC END$/
		if (shape ~ /^COPY( [^(]|["']).*[ )"']FROM STDIN( |\(|$)/) copies++
		read_setting()
		adapt_statement()
	}
	release(); open = 0
}

# read_setting sets "setting", "value" and "local" if a statement changes a setting. Two of them change how SQL is read.
function read_setting(    words, text) {
	setting = ""; text = shape
	if (sub(/^SELECT (PG_CATALOG\.)?SET_CONFIG ?\( ?'/, "", text)) local = text ~ /, ?TRUE ?\)$/
	else if (sub(/^(RE)?SET /, "", text)) local = sub(/^LOCAL /, "", text)
	else return
	sub(/SESSION AUTHORIZATION/, "SESSION_AUTHORIZATION", text); sub(/^SESSION /, "", text)
	sub(/^TIME ZONE/, "TIMEZONE", text); sub(/^SCHEMA /, "SEARCH_PATH ", text); sub(/^NAMES /, "CLIENT_ENCODING ", text)
	sub(/ TO /, " ", text); gsub(/["'=,]/, " ", text); split(text, words, " ")
	if (words[1] !~ /^[A-Z_][A-Z0-9_.]*$/ || words[1] ~ /^(TRANSACTION|CONSTRAINTS|CHARACTERISTICS|XML)$/) return
	setting = tolower(words[1]); value = words[2] ""
	if (setting ~ /^(standard_conforming_strings|all)$/) next_escapes = value ~ /^(OFF?|F(ALSE)?|NO?|0)$/
	if (setting ~ /^(client_encoding|all)$/) read_encoding(value)
}

# In these encodings, the second byte of a character may be a backslash. "wide" matches the first byte.
function read_encoding(name) {
	gsub(/[-_]/, "", name)
	if (name ~ /^(SJIS|SHIFTJIS(2004)?|MSKANJI|WIN(DOWS)?932)$/) wide = "[\201-\237\340-\374]"
	else wide = name ~ /^(BIG5|GBK|GB18030|UHC|JOHAB|WIN(DOWS)?9(36|49|50))$/ ? "[\201-\376]" : ""
}

# A command of psql ends with its line, or with two backslashes.
function command(    n, text) {
	n = match(rest, /^\\[^\\'"`\n]*\\\\/) ? RLENGTH : length(rest) - (rest ~ /\n$/)
	text = substr(rest, 1, n); rest = substr(rest, n + 1)
	if (rest == "") until = "--"
	if (text ~ /^\\(g|gx|gset|gexec|gdesc|crosstabview)([ \t\r\\]|$)/) end_statement()
	if (tolower(text) ~ /^\\copy[ \t]+[^( \t].*[ \t)"]from[ \t]+stdin([ \t\r;(]|$)/) copies++
	if (text ~ /^\\encoding[ \t]/) { split(toupper(text), fields, /[ \t\r']+/); read_encoding(fields[2]) }
	text = adapt_command(text)
	if (holding) held = held text
	else out = out text
}

# enclosed takes a part of a string, a quoted name or a comment. A step begins with enough input to see a whole sign.
function enclosed(    n) {
	if (until == "*/") {
		if (rest ~ /^\/\*/) { take(2); depth++ }
		else if (rest ~ /^\*\//) { take(2); if (!--depth) until = "" }
		else { match(rest, /^.[^*\/]*/); take(RLENGTH) }
	} else if (until == "--") {
		if (match(rest, /[\r\n]/)) until = ""
		take(until == "" ? RSTART : length(rest))
	} else if (until == "\\") {
		if (wide == "" ? match(rest, /^([^'\\]|\\.|'')+/) : match(rest, "^([^'\\\\\200-\377]|\\\\?" wide ".|'')+")) take(RLENGTH)
		else if (rest ~ /^\\/) take(2)
		else if (take(1) == "'") until = ""
	} else if ((n = index(rest, until)) > 0) {
		take(n + length(until) - 1); until = ""
	} else {
		take(whole ? length(rest) : length(rest) - length(until) + 1)
	}
}

# plain_length returns how many bytes can be passed on at once, because they are only values and whole strings.
function plain_length() {
	if (wide != "") return 0
	if (escapes) match(rest, /^([^;'"\\$\/-]|-[0-9]|'([^'\\]|\\.)*'|"[^"]*")*/)
	else match(rest, /^([^;'"\\$\/eE-]|[eE][^;'"\\$\/eE-]|-[0-9]|'[^']*'|"[^"]*"|[(, ][eE]'([^'\\]|\\.|'')*'[,)])*/)
	return RLENGTH
}

function open_quote(sign) {
	add_to_shape(match(rest, /^('[A-Za-z0-9_.-]*'|"[A-Za-z0-9_.-]*")/) ? substr(rest, 1, RLENGTH) : "'?'")
	until = sign == "'" && (escapes || before ~ /(^|[^A-Za-z0-9_$\200-\377])[eE]$/) ? "\\" : sign
	take(length(sign)); before = ""
}

# code takes n bytes that are outside of quotes and comments. "before" has the last two of them.
function code(n,    text) {
	text = before take(n)
	add_to_shape(substr(text, length(before) + 1))
	before = length(text) > 2 ? substr(text, length(text) - 1) : text
}

function step(    sign, n) {
	if (until != "") return enclosed()
	sign = substr(rest, 1, 2)
	if (sign == "--" || sign == "/*") { until = sign == "--" ? sign : "*/"; depth = 1; take(2); add_to_shape(before = " "); return }
	if (sign ~ /^\\?;/) { end_statement(); take(sign == "\\;" ? 2 : 1); return }
	if (sign ~ /^\\/ && sign != "\\:") return command()
	if (!open && match(rest, /^[ \t\r\n\f]+/)) return take(RLENGTH)
	if (!open) begin_statement()
	if (sign ~ /^['"]/) return open_quote(substr(sign, 1, 1))
	if (sign ~ /^\$/ && before !~ /[A-Za-z0-9_$\200-\377]$/ && match(rest, /^\$([A-Za-z_\200-\377][A-Za-z0-9_\200-\377]*)?\$/))
		return open_quote(substr(rest, 1, RLENGTH))
	if (bulk && (n = plain_length()) > 0) return code(n)
	if (wide != "" && sign ~ "^" wide ".") { code(2); before = "aa"; return }
	if (wide != "") match(rest, /^.[^;'"\\$\/\200-\377-]*/)
	else match(rest, /^.[^;'"\\$\/-]*/)
	code(RLENGTH)
}

# row copies a piece of the data of COPY.
function row(text, last) {
	printf "%s%s", text, last ? "\n" : ""
	if (!offset && (text == "\\." || text == "\\.\r")) in_rows = --copies
}

# A dump may have millions of lines that are each one INSERT. If the statement before was one too, nothing is to be done.
function is_plain_insert(text) {
	return !open && until == "" && shape == "INSERT" && !escapes && wide == "" && !manual &&
		text ~ /^INSERT ([^;'"\\$\/-]|-[0-9]|'[^'\\]*'|"[^"]*")*;$/
}

function piece(text, last) {
	if (in_rows) return row(text, last)
	if (last && !offset && is_plain_insert(text)) { print text; return }
	rest = rest text (last ? "\n" : ""); whole = last
	while (!ended && length(rest) > (last ? 0 : until == "" && rest ~ /^\\/ ? 16384 : 256)) step()
	printf "%s", out; out = ""
	if (ended) rest = ""
	if (last) { in_rows = copies; escapes = next_escapes }
}

END {
	if (stopped) exit 1
	if (in_rows) stop("is the last, but the rows of COPY have no end; the dump is cut off")
	if (open && until == "") { end_statement(); out = out "\n;" }
	release(); print out
}
