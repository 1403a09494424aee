package shell

import (
	"io"

	"slipway/api"
	"slipway/internal/durable"
)

// CheckOutput refuses to write binary data to a terminal, or to standard output together with JSON.
func (s *Shell) CheckOutput(file string) error {
	if file == "" && Terminal(s.Out) != nil {
		return Usage("the output is not text, and standard output is a terminal; name a file with -f")
	}
	if file == "" && s.JSON {
		return Usage("with --json, standard output is for the answer; name a file with -f")
	}
	return nil
}

// WriteOutput writes an archive to standard output, or atomically to a file.
func (s *Shell) WriteOutput(file string, write func(io.Writer) error, doc map[string]any) error {
	if file == "" {
		return write(s.Out)
	}
	err := s.Step("Writing "+OneLine(file), func() (string, error) {
		size, err := durable.Write(file, write)
		doc["file"], doc["bytes"] = file, size
		return api.Bytes(size).String(), err
	})
	if err != nil {
		return err
	}
	return s.Print(doc, Nothing)
}
