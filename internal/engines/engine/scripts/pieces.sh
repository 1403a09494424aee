# noting COMMAND runs a part of a pipeline. If that fails, it leaves the file "failed", which all_went_well looks for.
noting() { "$@" || echo >"$work/failed"; }
all_went_well() { test ! -e "$work/failed"; }

# pieces cuts the lines of its input into pieces for pieces.awk, and writes an empty line after each line. A line of SQL
# may have many megabytes. mawk takes quadratic time to read that, and BusyBox's awk to look at its parts.
pieces() { noting sed G | noting fold -b -w 1024; }
