# This makes the changes that mysql_survey.awk has found, which are in FOUND and the file EDITS. It gives the one database
# of a dump the name APP, and disarms the statements that create or drop it. Unknown definers become DEFINER. Each line
# keeps its number.

BEGIN {
	shared = ENVIRON["FOUND"] ~ /^1/; source = substr(ENVIRON["FOUND"], 3)
	becomes["statement"] = "DO 0"; becomes["name"] = becomes["guess"] = ENVIRON["APP"]
	becomes["definer"] = ENVIRON["DEFINER"]; becomes["setting"] = "@slipway_unused = 0"; becomes["nothing"] = ""
	next_edit()
}

function next_edit(    name, fields, kind) {
	while ((getline name <ENVIRON["EDITS"]) > 0) {
		split(name, fields, " "); sub(/^[0-9 ]*[a-z]* /, "", name); kind = fields[5]
		if (kind == "delimiter") delimiter = name
		if (!(kind in becomes) || kind ~ /^(statement|name|guess)$/ && (source == "" || name != source || kind == "guess" && shared)) continue
		if (fields[1] + 0 < to || fields[1] + 0 == to && fields[2] + 0 < end) continue
		from = fields[1] + 0; column = fields[2] + 0; to = fields[3] + 0; end = fields[4] + 0
		replacement = becomes[kind]; begun = 0
		return
	}
	from = 0
}

function piece(text, last,    at, out, size) {
	at = 1; size = length(text)
	while (from && from <= line) {
		if (!begun) {
			if (column - offset > size && !last) break
			out = out substr(text, at, column - offset - at) replacement; begun = 1
		}
		if (to > line || end - offset > size + 1) { at = size + 1; break }
		at = end - offset
		next_edit()
	}
	printf "%s%s%s", out, substr(text, at), last ? "\n" : ""
}

END {
	while (from) next_edit()
	if (delimiter != "") print delimiter "\nDELIMITER ;"
}
