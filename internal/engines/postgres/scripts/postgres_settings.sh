# altered lists the settings of ALTER SYSTEM. Those for sessions are safe on any server; others could keep it from
# starting, and those of modules are unknown without them. The same version can also take those that name no file and no
# library, so these are carried over. The limit of slots is the rack's own.
altered="SELECT name, value, context, source, safe, safe OR coalesce(vartype <> 'string' AND name <> 'ssl', false) AS carried
	FROM (SELECT f.name, f.setting AS value, context, source, vartype,
		coalesce(context IN ('user', 'superuser'), false) AND f.name NOT LIKE '%.%' AND f.setting !~ '[\\n\\r]' AS safe
	FROM pg_file_settings f LEFT JOIN pg_settings s ON lower(s.name) = lower(f.name) WHERE f.sourcefile LIKE '%/postgresql.auto.conf'
	AND f.name <> 'max_slot_wal_keep_size') f"
