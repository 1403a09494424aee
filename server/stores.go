package server

import (
	"context"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"slipway/api"
	"slipway/server/programs"
)

// StoreProgramsDefault is where operators put the programs that read secret stores.
const StoreProgramsDefault = "/etc/slipway/stores"

// storeTime is how long such a program may take.
const storeTime = 20 * time.Second

// readStore runs `NAME get PATH`, which prints a value.
func (s *Server) readStore(ctx context.Context, ref api.StoreReference) (string, error) {
	program := filepath.Join(s.cfg.StorePrograms, ref.Store)
	if err := programs.Check(s.cfg.StorePrograms, program, "--store-programs"); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	out, err := programs.Run(ctx, programs.Call{Path: program, Args: []string{"get", ref.Path}, Private: true})
	value := strings.TrimSuffix(string(out), "\n")
	switch {
	case err != nil:
		return "", api.Errorf(api.CodeConflict, "store %s has not told the value: %s; check the path", ref.Store, err.Error())
	case value == "" || !utf8.ValidString(value) || strings.ContainsRune(value, 0):
		return "", api.Errorf(api.CodeInvalid, "the value in store %s is empty or not text; correct it there", ref.Store)
	}
	return value, nil
}
