package postgres

import (
	"os/exec"
	"strings"
	"testing"
)

// adapted returns SQL as the import of a dump into a live database changes it, and whether it is accepted.
func adapted(t *testing.T, sql string) (string, bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script("pieces.sh")+
		`export LC_ALL=C; pieces | awk -v nested=yes -v dumped=yes -v extensions=/dev/null "$0"`, adaptProgram())
	cmd.Stdin = strings.NewReader(sql)
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() > 1 {
		t.Fatalf("%q: %v", sql, err)
	}
	return string(out), err == nil
}

// signs has each way to hide a statement, and then a real one.
const signs = `INSERT INTO a$b$ VALUES (E'''\';COMMIT;', '\', $é$ $$;COMMIT;$é$, -1) /* /* */;COMMIT; */;` +
	`SELECT date'\', ";COMMIT;"; BEGIN; -- ;COMMIT;`

// TestAPieceMayEndAnywhere: where a long line is cut makes no difference.
func TestAPieceMayEndAnywhere(t *testing.T) {
	var sql strings.Builder
	for spaces := 1024 - 256 - len(signs); spaces <= 1024; spaces++ {
		sql.WriteString(strings.Repeat(" ", spaces) + signs + "\nCOMMIT;\n")
	}
	want := strings.NewReplacer("BEGIN", "SAVEPOINT slipway", "\nCOMMIT", "\nRELEASE slipway").Replace(sql.String()) + "\n"
	got, _ := adapted(t, sql.String())
	if got != want {
		t.Errorf("got %d bytes, want %d:\n%.3000s", len(got), len(want), strings.Join(strings.Fields(got), " "))
	}
}

// FuzzAdapt checks that the scripts end, and lose no line.
func FuzzAdapt(f *testing.F) {
	f.Add(signs)
	f.Add("SET LOCAL a = 1;\nCOPY a FROM stdin;\nb\n\\.\nGRANT a\nTO b \\g\nCREATE TABLE a (\n    NOT NULL b\n)\nINHERITS (c);")
	f.Fuzz(func(t *testing.T, sql string) {
		got, accepted := adapted(t, sql+"\n")
		if accepted && !strings.Contains(sql, `\q`) && strings.Count(got, "\n") < strings.Count(sql, "\n")+1 {
			t.Errorf("%q has become %q", sql, got)
		}
	})
}
