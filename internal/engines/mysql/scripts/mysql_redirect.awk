# This gives the one database of a dump the name APP, and disarms the statements that create or drop it. FOUND and the
# file EDITS are the results of mysql_survey.awk. Each line keeps its number.

function next_edit(    line, fields) {
	while ((getline line <ENVIRON["EDITS"]) > 0) {
		split(line, fields, " "); sub(/^[0-9 ]*[a-z]* /, "", line)
		if (line != source || fields[5] == "guess" && shared) continue
		from = fields[1] + 0; column = fields[2] + 0; to = fields[3] + 0; end = fields[4] + 0
		text = fields[5] == "statement" ? "DO 0" : ENVIRON["APP"]
		return
	}
	from = 0
}

BEGIN { ORS = ""; shared = ENVIRON["FOUND"] ~ /^1/; source = substr(ENVIRON["FOUND"], 3); next_edit() }
{
	at = 1
	while (from && from <= NR) {
		if (from == NR) print substr($0, at, column - at) text
		if (to > NR) { at = length($0) + 1; break }
		at = end
		next_edit()
	}
	print substr($0, at) "\n"
}
