# This reads the output of the shell function pieces, and calls piece(TEXT, LAST) for each piece of a line. LAST is true
# for the end of the line. "line" is the line's number, and "offset" is the number of its bytes before the piece.
{
	cut = $0 ""; full = length(cut) == 1024
	if (!offset) line++
	if (!full && (cut != "" || !offset)) getline
	piece(cut, !full)
	offset = full ? offset + 1024 : 0
}
END { if (offset) piece("", 1) }
