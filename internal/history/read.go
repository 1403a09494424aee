package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// separator stands between names and values in a key. It is no part of any text in UTF-8.
const separator = "\xff"

// Key returns the labels of a series as one text: name, value, and so on. The metric's own name is the value of
// `__name__`.
func Key(pairs ...string) string { return strings.Join(pairs, separator) }

// Matcher selects series by one label, in the words of Prometheus: =, !=, =~ or !~.
type Matcher struct {
	Name  string `json:"name"`
	Op    string `json:"op"`
	Value string `json:"value"`
}

// Query selects a part of the history.
type Query struct {
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Matchers []Matcher `json:"matchers"`
	// Names asks for the labels of the series only.
	Names bool `json:"names,omitempty"`
	// Notes also asks for the series Dropped of each app that the matchers allow.
	Notes bool `json:"notes,omitempty"`
}

// Series is what a series has in one hour.
type Series struct {
	Labels []string `json:"labels"` // name, value, and so on
	// Chunk has the samples, in the XOR encoding of Prometheus; see Decode. They are not always in order of time.
	Chunk []byte `json:"chunk,omitempty"`
	// Note means that the query has not selected it, see Query.Notes.
	Note bool `json:"note,omitempty"`
}

// Read calls see with what a query selects, hour by hour, the oldest first. see may keep what it gets.
func (s *Store) Read(q Query, see func([]Series) error) error {
	matchers, err := compile(q.Matchers)
	if err != nil {
		return err
	}
	ofApp := slices.DeleteFunc(slices.Clone(matchers), func(m *labels.Matcher) bool { return m.Name != "app" })
	hours, err := s.hours()
	if err != nil {
		return err
	}
	s.mu.Lock()
	if s.hour >= 0 && !slices.Contains(hours, s.hour) {
		hours = append(hours, s.hour)
	}
	s.mu.Unlock()
	for _, hour := range hours {
		if hour < hourOf(q.From) || hour > hourOf(q.To) {
			continue
		}
		var found []Series
		err := s.each(hour, func(key string, chunk []byte) error {
			pairs := strings.Split(key, separator)
			if q.Notes && len(pairs) == 4 && pairs[1] == Dropped && matches(ofApp, pairs) {
				found = append(found, Series{Labels: pairs, Chunk: slices.Clone(chunk), Note: true})
			}
			if !matches(matchers, pairs) {
				return nil
			}
			one := Series{Labels: pairs}
			if !q.Names {
				one.Chunk = slices.Clone(chunk)
			}
			found = append(found, one)
			return nil
		})
		switch {
		case errors.Is(err, fs.ErrNotExist): // just removed, because it is old
		case errors.Is(err, errDamaged):
			s.log.Warn("an hour of metrics is left out", "err", err)
		case err != nil:
			return fmt.Errorf("history of metrics: %w", err)
		}
		if len(found) == 0 {
			continue
		}
		if err := see(found); err != nil {
			return err
		}
	}
	return nil
}

// seriesInPart is how many series Answer sends at once. Each has an hour of values, some 500 bytes.
const seriesInPart = 200

// Answer answers a Query that came as JSON. Each part of the answer is a list of Series, also as JSON.
func (s *Store) Answer(query []byte, send func(part []byte) error) error {
	var q Query
	if err := json.Unmarshal(query, &q); err != nil {
		return fmt.Errorf("the question about metrics cannot be read: %w", err)
	}
	return s.Read(q, func(found []Series) error {
		for part := range slices.Chunk(found, seriesInPart) {
			doc, err := json.Marshal(part)
			if err == nil {
				err = send(doc)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// each calls see with each series of an hour.
func (s *Store) each(hour int64, see func(key string, chunk []byte) error) error {
	s.mu.Lock()
	if hour != s.hour {
		s.mu.Unlock()
		return readFile(s.path(hour), see)
	}
	defer s.mu.Unlock()
	for key, one := range s.current {
		if err := see(key, one.chunk.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

func compile(list []Matcher) ([]*labels.Matcher, error) {
	kinds := map[string]labels.MatchType{
		"=": labels.MatchEqual, "!=": labels.MatchNotEqual, "=~": labels.MatchRegexp, "!~": labels.MatchNotRegexp,
	}
	out := make([]*labels.Matcher, 0, len(list))
	for _, m := range list {
		kind, known := kinds[m.Op]
		if !known {
			return nil, fmt.Errorf("matcher of label %s: %q is not one of =, !=, =~ and !~", m.Name, m.Op)
		}
		one, err := labels.NewMatcher(kind, m.Name, m.Value)
		if err != nil {
			return nil, fmt.Errorf("matcher of label %s: %w", m.Name, err)
		}
		out = append(out, one)
	}
	return out, nil
}

// matches reports whether a series has what all matchers want. A label that it lacks is empty.
func matches(matchers []*labels.Matcher, pairs []string) bool {
	for _, m := range matchers {
		value := ""
		for i := 0; i+1 < len(pairs); i += 2 {
			if pairs[i] == m.Name {
				value = pairs[i+1]
			}
		}
		if !m.Matches(value) {
			return false
		}
	}
	return true
}
