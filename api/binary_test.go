package api

import (
	"encoding/json"
	"testing"
)

func TestALogLineKeepsAnyBytesInJSON(t *testing.T) {
	want := LogLine{Bytes: "\xff\x00a\n"}
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got LogLine
	if err := json.Unmarshal(text, &got); err != nil || got != want {
		t.Errorf("%s is %q, %v", text, got.Bytes, err)
	}
}
