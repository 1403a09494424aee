package rack

import (
	"path/filepath"
	"testing"

	"slipway/e2e/need"
)

// geocoderStart is what the images of PostGIS before 3.7 also do at their first start.
const geocoderStart = `#!/bin/sh
for database in template_postgis "$POSTGRES_DB"; do
	psql -U "$POSTGRES_USER" -c 'CREATE EXTENSION postgis_tiger_geocoder' "$database" || exit
done
`

// TestAnUpgradeLeavesAnUnusedGeocoderBehind: PostGIS 3.7 lacks an extension that the earlier images create.
func TestAnUpgradeLeavesAnUnusedGeocoderBehind(t *testing.T) {
	need.Long(t)
	r := start(t)
	current := r.ResourceImage("postgis")
	r.Retag(current, "postgis/postgis:17-3.5",
		map[string][]byte{"docker-entrypoint-initdb.d/20_geocoder.sh": []byte(geocoderStart)})
	prefix, err := filepath.EvalSymlinks(need.Conda(t, "postgresql=17", "postgis"))
	if err != nil {
		t.Fatal(err)
	}
	r.Retag(current, current, map[string][]byte{prefix[1:] + "/share/extension/.wh.postgis_tiger_geocoder.control": nil})

	a := withArchive{rack: r, app: "maps"}
	r.mustDeployText(a.app, "resources: {database: {type: postgis, options: {version: 17-3.5, cpu: 20, history: 0}}}")
	a.sql("database", "CREATE TABLE orders AS SELECT 1 AS n, 'POINT(1 2)'::geometry AS place")
	upgrade := []string{"resources", "upgrade", "database", "--image", current, "--yes", "-a", a.app}
	for use, undo := range map[string]string{
		"CREATE TABLE tiger_data.wa_place () INHERITS (tiger.place)": "DROP TABLE tiger_data.wa_place",
		"SELECT tiger.set_geocode_setting('zip_penalty', '3')":       "DELETE FROM tiger.geocode_settings",
		"CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS " +
			"'BEGIN RETURN normalize_address(''1 Main St'')::text; END'": "DROP FUNCTION f",
	} {
		a.sql("database", use)
		said, code := r.Slipway(upgrade...)
		if code == 0 {
			t.Fatalf("the upgrade has dropped the geocoder after %s", use)
		}
		contains(t, "the refusal", said, "lacks the extension postgis_tiger_geocoder in database app; drop it")
		a.sql("database", undo)
	}

	const facts = "SELECT ST_AsText(place), (SELECT count(*) FROM pg_extension WHERE extname ~ 'tiger') FROM orders"
	contains(t, "the upgrade", r.Must(upgrade...), "the unused extension postgis_tiger_geocoder is left out")
	if got := a.sql("database", facts); got != "POINT(1 2)|0" {
		t.Errorf("after the upgrade: %s", got)
	}
	r.Must("volumes", "revert", "database", "--yes", "-a", a.app)
	if got := a.sql("database", facts); got != "POINT(1 2)|1" {
		t.Errorf("after undoing the upgrade: %s", got)
	}
}
