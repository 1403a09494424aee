# This finds what else has to change for a dump of another server to fit this one. mysql_survey.awk calls it only for
# statements, so strings, comments and the bodies of routines stay as they are. It adds these kinds of edits:
#
# "definer" is an account that is not among the lines of the variable KNOWN.
# "setting" is an assignment that would turn off the binary log, or set another server's history of GTIDs.
# "nothing" is text to leave out. "delimiter" is the end of a dump that has not gone back to the semicolon.
# "rollback" changes nothing, and only tells that the dump has such a statement.

BEGIN {
	for (each = split(ENVIRON["KNOWN"], fields, "\n"); each > 0; each--) known[fields[each]] = 1
	account_part = "(`([^`]|``)*`|'[^']*'|\"[^\"]*\"|[A-Za-z0-9_$.]+)"
}

# The exports of Convox include the warnings of mysqldump.
function is_warning() {
	return text_line ~ /^mysqldump: (\[Warning\] Using a password |Error: .* when trying to dump tablespaces\r?$)/
}

function unquote(part) {
	if (part !~ /^[`'"]/) return part
	if (part ~ /^`/) gsub(/``/, "`", part)
	return substr(part, 2, length(part) - 2)
}

# definer takes the account after the keyword DEFINER.
function definer(    user, host) {
	if (!match(substr(text_line, at), /^[ \t]*=[ \t]*/)) return 0
	at += RLENGTH
	if (!match(substr(text_line, at), "^" account_part)) return 0
	user = substr(text_line, at, RLENGTH); at += RLENGTH; host = "%"
	if (toupper(user) ~ /^CURRENT_(USER|ROLE)$/) return 1
	if (match(substr(text_line, at), "^@" account_part)) { host = substr(text_line, at + 1, RLENGTH - 1); at += RLENGTH }
	if (!((unquote(user) "@" tolower(unquote(host))) in known)) edit(token_line, token_column, "definer", "")
	return 1
}

# The client is told to keep comments, for the sake of routines. It then misses a DELIMITER after a comment or a space.
function drop_gap() { if (gap_line) print gap_line, gap_column, token_line, token_column, "nothing", "" >edits }

# The client would end before the statement that tells that the whole dump was loaded.
function quit() {
	end_statement(); ended = 1
	print token_line, token_column, 2000000000, 1, "nothing", "" >edits
}

# adapt_keyword returns whether it has taken a keyword.
function adapt_keyword(key) {
	if (key == "ROLLBACK" && !rolls_back++) edit(token_line, token_column, "rollback", "")
	if (compound) return 0
	if (tokens == 1 && key ~ /^(EXIT|QUIT)$/) { quit(); return 1 }
	if (key != "DEFINER" || first !~ /^(CREATE|ALTER)$/ || targeted) return 0
	return previous ~ /^(CREATE|REPLACE|ALTER|UNDEFINED|MERGE|TEMPTABLE)$/ && definer()
}

# add_to_assignment collects the tokens of each assignment in a SET statement, in lower case and without spaces.
function add_to_assignment(spelled) {
	if (first != "SET" || compound) return
	if (spelled == "," && !depth) return end_assignment()
	if (assignment == "") { assignment_line = token_line; assignment_column = token_column }
	if (length(assignment) < 4096) assignment = assignment tolower(spelled)
	assignment_end = line " " (base + at)
}

# The mode NO_BACKSLASH_ESCAPES changes how strings are read. "saved" has the variables in which a dump keeps a mode.
function mode_escapes(value) {
	if (value in saved) return saved[value]
	if (value ~ /no_backslash_escapes/) return value ~ /^replace\(/
	return value ~ /@@(session\.|local\.)?sql_mode/ ? escapes : 1
}

function end_assignment(    name, value) {
	name = value = assignment; assignment = ""
	if (!sub(/:?=.*/, "", name)) return
	sub(/^[^=]*=/, "", value); gsub(/`/, "", name); sub(/^(session|local|@@(session\.|local\.)?)/, "", name)
	if (name ~ /^(sql_log_bin|(global|global\.)gtid_purged)$/) print assignment_line, assignment_column, assignment_end, "setting", "" >edits
	else if (name == "sql_mode") next_escapes = mode_escapes(value)
	else if (name ~ /^@/) saved[name] = mode_escapes(value)
}

function end_dump() { if (delimiter != ";") print 2000000001, 1, 2000000001, 1, "delimiter", delimiter >edits }
