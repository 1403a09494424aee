test "$app" = "$PGUSER" || export PGOPTIONS="-c role=$app"
test -t 0 || exec psql -v ON_ERROR_STOP=1 "$POSTGRES_DB"
exec psql "$POSTGRES_DB"
