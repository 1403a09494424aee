# A setting that is carried over gets a line as in the file. Any other gets a line with only its name.
neutral
on postgres -v altered="$altered" <<'END'
SELECT name || CASE WHEN carried THEN format(' = ''%s''', replace(replace(value, '\', '\\'), '''', '''''')) ELSE '' END
FROM (:altered) a ORDER BY name;
SELECT '# end';
END
