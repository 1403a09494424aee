package backups

import (
	"bytes"
	"hash/maphash"
	"regexp"
	"strings"
)

// postgresDump reads the output of pg_dump, which has a comment before each object.
type postgresDump struct {
	in object // whose lines are being read
}

var (
	postgresEntry = regexp.MustCompile(`^-- (?:Data for )?Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: ([^;]*)`)
	// postgresCopy finds the list of columns, and postgresColumn each of them.
	postgresCopy   = regexp.MustCompile(`^COPY (?:"[^"]*"|[^" ])+ \((.*)\) FROM stdin;$`)
	postgresColumn = regexp.MustCompile(`(?:"[^"]*"|[^", ])+`)
)

// postgresSummed are the kinds of objects whose lines a restore gives back as they are.
var postgresSummed = map[string]bool{
	"acl": true, "default acl": true, "comment": true, "sequence": true, "sequence set": true, "large objects": true,
}

func (d *postgresDump) read(c *contents, in *lines, line, part, database string) {
	switch {
	case line == "" || part == "database":
	case part == "settings":
		c.addStatement("", strings.TrimPrefix(line, "--: "))
	case part == "contents" && strings.HasPrefix(line, "-- "):
		if m := postgresEntry.FindStringSubmatch(line); m != nil {
			d.enter(c, database, strings.ToLower(m[2]), m[3], m[1], m[4])
		}
	case d.in.kind == kindRows && strings.HasPrefix(line, "COPY "):
		d.readRows(c, in, line)
	case strings.HasPrefix(line, "--"), strings.HasPrefix(line, "SET "), line[0] == '\\':
	case part == "roles":
		c.addStatement("", line)
	case part == "properties":
		c.addStatement(database, line)
	case postgresSummed[d.in.kind] && line != "BEGIN;" && line != "COMMIT;":
		c.add(d.in, 1, in.hash(c.seed))
	}
}

func (d *postgresDump) enter(c *contents, database, kind, schema, name, owner string) {
	if schema != "-" {
		name = schema + "." + name
	}
	if kind != kindRows && owner != "-" && strings.TrimSpace(owner) != "" {
		name += " (owned by " + owner + ")"
	}
	d.in = object{database, kind, name}
	if strings.HasPrefix(kind, "blob") || strings.HasPrefix(name, "LARGE OBJECT") { // there may be millions
		d.in = object{database, "large objects", "and their rights"}
	}
	c.add(d.in, 0, 0)
}

// readRows reads the rows after a COPY. A value is hashed with the name of its column, because a table that inherits
// may have its columns in another order after a restore.
func (d *postgresDump) readRows(c *contents, in *lines, statement string) {
	var columns []string
	if m := postgresCopy.FindStringSubmatch(statement); m != nil {
		columns = postgresColumn.FindAllString(m[1], -1)
	}
	var h maphash.Hash
	h.SetSeed(c.seed)
	var t tally
	for in.next() && string(in.piece) != `\.` {
		var row uint64
		column := 0
		endValue := func() {
			if column < len(columns) {
				h.WriteString(columns[column])
			}
			row, column = row+h.Sum64(), column+1
			h.Reset()
		}
		for more := true; more; more = in.rest() {
			for rest, tab := in.piece, true; tab; {
				var value []byte
				value, rest, tab = bytes.Cut(rest, []byte("\t"))
				h.Write(value)
				if tab {
					endValue()
				}
			}
		}
		endValue()
		t.n, t.sum = t.n+1, t.sum+maphash.Comparable(c.seed, row)
	}
	if !c.whole { // its values are written as the settings of the database say, which are not in it
		t.sum = 0
	}
	c.add(d.in, t.n, t.sum)
}
