package detect

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestATextWithoutTheWordsIsPassedOver(t *testing.T) {
	text := strings.Repeat("const file = open(name)\n", 20)
	for pattern, want := range map[string]bool{
		`writeFile\(|os\.Create`: false, `(?i)\bSMTP`: false, `open\(.*, "w"`: false,
		`(?i)OPEN\(`: true, `(?:fs\.)?open|x`: true, `\d+`: true,
	} {
		if got := parsed(pattern).mayMatch(text); got != want {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}

// FuzzNoMatchIsPassedOver: looking for the literals first changes no result.
func FuzzNoMatchIsPassedOver(f *testing.F) {
	for _, seed := range [][2]string{
		{`(?i)secret_key`, "SECRET_KEY"}, {`(?i)sk`, "\u017f\u212a"}, {`a(?:bc)?d`, "ad"}, {`(ab){0,2}c`, "c"},
		{`(?:ab)*c|d`, "c"}, {`(a|)b+`, "b"}, {`[Ss]sl: (?i:TRUE)`, "Ssl: true"}, {`(?m)^def (\w+)$`, "\ndef a"},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		expression, err := regexp.Compile(pattern)
		if err != nil || !utf8.ValidString(text) {
			return
		}
		if text += strings.Repeat("\n", shortText); expression.MatchString(text) && !parse(pattern).mayMatch(text) {
			t.Errorf("%q matches %q", pattern, text)
		}
	})
}
