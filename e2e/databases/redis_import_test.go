package databases

import (
	"strings"
	"testing"

	"slipway/e2e/need"
)

const quickRedis = "settings: repl-diskless-sync-delay=0"

// TestRedisImport: the keys of a dump replace those with their names, and a dump that is refused changes nothing.
func TestRedisImport(t *testing.T) {
	need.Time(t)
	t.Parallel()
	from := startAs(t, "redis", variant{options: quickRedis})
	from.sql(`SET a new
SET "odd \x00\xff\n'key" odd
SET soon 1 EX 5000
XADD stream 1-1 a b
EVAL "for i = 1, 5000 do redis.call('SET', 'key' .. i, i) end" 0
FUNCTION LOAD "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"
SELECT 3
RPUSH list some-value`)
	dump := from.must(from.tools.Export, "")

	s := startAs(t, "redis", variant{options: "mem: 16, " + quickRedis})
	s.sql("SET a old\nSET mine 1")
	from.sql(`EVAL "for i = 1, 20 do redis.call('SET', 'big' .. i, string.rep('x', 1000000)) end" 0`)
	for words, bad := range map[string]string{
		"cut off":         dump[:len(dump)/2],
		"damaged":         strings.Replace(dump, "some-value", "same-value", 1),
		"not an RDB file": "CREATE TABLE visits (a int);",
		"too new":         "REDIS0099" + dump[9:],
		"is empty":        "",
		"be unpacked":     from.must("gzip | head -c 500", dump),
		"does not fit":    from.must(from.tools.Export, ""),
	} {
		s.fails(s.tools.Import, bad, words)
	}
	s.answers("DBSIZE\nGET a", "2\nold")

	s.must(s.tools.Import, from.must("gzip", dump))
	s.answers(`DBSIZE
MGET a mine key5000 "odd \x00\xff\n'key"
XLEN stream
EVAL "return redis.call('TTL', 'soon') > 4000" 0
FCALL seven 0
SELECT 3
LPOP list`, "5005\nnew\n1\n5000\nodd\n1\n1\n7\nOK\nsome-value")
	if left := s.must("pidof redis-server | wc -w; ls /tmp", ""); left != "1\n" {
		t.Errorf("servers and files after the imports: %q", left)
	}

	few := startAs(t, "redis", variant{options: "settings: databases=2"})
	few.fails(few.tools.Import, dump, "more than 2 databases", "nothing was imported")
}
