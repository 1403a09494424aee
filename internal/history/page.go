package history

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"slipway/internal/textfile"
)

// Metric has the series with one name. A histogram consists of three: its buckets, its sum and its count.
type Metric struct {
	Name    string
	Samples []Sample
}

// ReadPage reads the metrics of a program that is not trusted, from the text format of Prometheus. Those with the
// fewest series come first. Labels are pairs of a name and a value that each series gets.
//
// It is as lenient as Prometheus: comments may say anything, and of a series that is repeated, the first value counts.
func ReadPage(text []byte, labels []string) (out []Metric, err error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(withoutComments(text))
	if err != nil {
		return nil, err
	}
	for name, f := range families {
		for _, m := range f.GetMetric() {
			if repeatsALabel(m) {
				return nil, fmt.Errorf("a line after one of %s has no name of a metric", name)
			}
			adaptLabels(m, labels)
		}
		seen := map[string]bool{}
		out = append(out, Metric{name, slices.DeleteFunc(appendFamily(nil, f, labels), func(s Sample) bool {
			repeated := seen[s.Labels]
			seen[s.Labels] = true
			return repeated
		})})
	}
	slices.SortFunc(out, func(a, b Metric) int {
		return cmp.Or(cmp.Compare(len(a.Samples), len(b.Samples)), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

// withoutComments leaves the lines with samples, at their numbers.
func withoutComments(text []byte) *bytes.Buffer {
	out := bytes.NewBuffer(make([]byte, 0, len(text)+1))
	for line := range bytes.Lines(textfile.Decode(text)) {
		if line = bytes.TrimSpace(line); !bytes.HasPrefix(line, []byte("#")) {
			out.Write(line)
		}
		out.WriteByte('\n')
	}
	return out
}

// repeatsALabel reports whether a series has a label twice. The parser refuses that within a line, but it adds the
// labels of a line without a name to the series before.
func repeatsALabel(m *dto.Metric) bool {
	seen := map[string]bool{}
	for _, l := range m.GetLabel() {
		if seen[l.GetName()] {
			return true
		}
		seen[l.GetName()] = true
	}
	return false
}

// adaptLabels gives labels that the rack sets itself the prefix "exported_", as Prometheus does. The limits of buckets
// and quantiles get one spelling.
func adaptLabels(m *dto.Metric, ours []string) {
	for _, l := range m.GetLabel() {
		name := l.GetName()
		if name == "le" || name == "quantile" {
			if v, err := strconv.ParseFloat(l.GetValue(), 64); err == nil {
				l.Value = new(number(v))
			}
		}
		for i := 0; i < len(ours); i += 2 {
			if name != ours[i] {
				continue
			}
			for slices.ContainsFunc(m.GetLabel(), func(o *dto.LabelPair) bool { return o.GetName() == name }) {
				name = "exported_" + name
			}
			l.Name = new(name)
		}
	}
}
