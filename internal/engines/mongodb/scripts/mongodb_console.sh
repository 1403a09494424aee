export LC_ALL=C.UTF-8
if test -t 0; then shell; else shell --eval "$strict" --shell; fi
