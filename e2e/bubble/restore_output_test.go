package bubble

import (
	"regexp"
	"strings"
	"testing"
)

// A time limit interrupts a command in the same way as Ctrl-C.
func TestWorkThatContinuesIsNotCalledFailed(t *testing.T) {
	for _, line := range []string{"apps restore shop -y", "volumes restore uploads -y", "resources restore usual -y",
		"volumes move uploads -y", "apps backup shop"} {
		t.Run(line, func(t *testing.T) {
			withLedger(t, 1, func(s *ledgerApp) {
				s.types("slipway apps backup shop")
				out, err := s.tries("slipway " + line + " -a shop --timeout 100ms")
				s.mentions("the error", err, "continues")
				if strings.Contains(out, "FAILED") || !strings.Contains(out, "... stopped waiting\n") {
					t.Errorf("the command printed:\n%s", out)
				}
			})
		})
	}
}

func TestAnOrdinaryRestoreReportsNoObstacle(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.types("slipway apps backup shop")
		out, err := s.tries("slipway apps restore shop -y")
		if err != nil || strings.Contains(out, "waiting:") {
			t.Errorf("%v:\n%s", err, out)
		}
	})
}

func TestOneCommandUndoesTheRestoreOfAnApp(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		generations := func() [2]int32 {
			return [2]int32{s.data("shop", true).Current.Number, s.data("shop", false).Current.Number}
		}
		s.types("slipway apps backup shop")
		before := generations()
		out, err := s.tries("slipway apps restore shop -y --no-backup")
		s.must(nil, err)
		restored := generations()
		back := regexp.MustCompile(`to go back: (slipway [^;\n]*)\n`).FindStringSubmatch(out)
		if back == nil {
			t.Fatalf("the restore printed no single command:\n%s", out)
		}
		for args, want := range map[string]string{
			"usual@1 uploads@9":            "no such older generation",
			"usual@1 nothing":              "nothing",
			"usual@1 uploads@x":            "needs the number of a generation",
			"usual usual@1":                "named twice",
			"usual uploads --generation 1": "write NAME@1",
		} {
			_, err := s.tries("slipway volumes revert -y -a shop " + args)
			s.mentions(args, err, want)
		}
		if generations() != restored {
			t.Fatalf("a refused command has led to the generations %v", generations())
		}
		s.types(back[1]+" -y", "Reverting usual... OK", "Reverting uploads... OK")
		if generations() != before {
			t.Errorf("the generations are %v, want %v", generations(), before)
		}
	})
}
