# This writes an answer that redis-cli gave in CSV as it would without that flag: each value in a line, without quotes.

BEGIN {
	for (i = 0; i < 256; i++) byte[sprintf("x%02x", i)] = i
	byte["a"] = 7; byte["b"] = 8; byte["t"] = 9; byte["n"] = 10; byte["r"] = 13; byte["q"] = 34; byte["s"] = 92
}

function unescape(text,    parts, n, i, size) {
	n = split(text, parts, "\\")
	printf "%s", parts[1]
	for (i = 2; i <= n; i++) {
		size = parts[i] ~ /^x/ ? 3 : 1
		printf "%c", byte[substr(parts[i], 1, size)]
		printf "%s", substr(parts[i], size + 1)
	}
}

# The answers to INFO and a few other commands are not in CSV.
!/^,*("|(ERROR|NULL|true|false|-?inf|nan|-?[0-9][0-9.e+-]*)(,|$)|$)/ { print; next }
{
	gsub(/\\\\/, "\\s"); gsub(/\\"/, "\\q")
	count = split($0, values, "\"")
	for (each = 1; each <= count; each++) {
		if (each % 2 == 0) { unescape(values[each]); continue }
		gsub(/NULL|ERROR,/, "", values[each]); gsub(/,/, "\n", values[each])
		printf "%s", values[each]
	}
	print ""
}
