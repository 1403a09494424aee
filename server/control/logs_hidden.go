package control

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/redact"
)

// bufferedMax is the most matches of each log that searchShownText keeps in memory.
const bufferedMax = 10_000

// searchShownText serves a search of a caller who may not read the app's secrets, so it must not find them either.
func (s *Server) searchShownText(ctx context.Context, v *state.View, q api.LogQuery, send sendLines) error {
	redactor, err := s.secrets.Redactor(v, q.App)
	if err != nil {
		return err
	}
	read := func(q api.LogQuery, to sendLines) (dropped bool, err error) {
		search, err := redact.NewSearch(&q, redactor)
		if err != nil {
			return false, err
		}
		err = s.readLogs(ctx, v, q, func(lines []api.LogLine) error {
			if kept := search.Keep(lines); len(kept) > 0 {
				return to(kept)
			}
			return nil
		})
		return search.Dropped, err
	}
	// A hidden match must not take the place of one of the last matches. That is rare, so the quick way is tried first.
	if q.Last > 0 && q.Last <= bufferedMax && !q.Follow {
		var batches [][]api.LogLine
		dropped, err := read(q, func(lines []api.LogLine) error {
			batches = append(batches, lines)
			return nil
		})
		if !dropped {
			for i := 0; i < len(batches) && err == nil; i++ {
				err = send(batches[i])
			}
			return err
		}
	}
	q.Last = 0
	_, err = read(q, send)
	return err
}
