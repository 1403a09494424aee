package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	reference "github.com/robfig/cron/v3"
	"pgregory.net/rapid"

	"slipway/api"
	"slipway/manifest/cron"
)

func withSchedule(schedule string) string {
	return fmt.Sprintf("services: {web: {}}\ntimers: {t: {service: web, command: x, schedule: %q}}", schedule)
}

// newSchedule returns what the schedule of a new build means, or why the build is refused.
func newSchedule(schedule string, o Options) (string, error) {
	m, err := Load(withSchedule(schedule), o)
	if err != nil {
		return "", err
	}
	return m.Timers[0].Schedule, m.CheckNew()
}

func TestSixFields(t *testing.T) {
	ours := Options{File: "slipway.yml"}
	live := func(schedule string) Options {
		return Options{File: "slipway.yml", Deployed: []*api.Release{{Manifest: withSchedule(schedule)}}}
	}
	for _, c := range []struct {
		schedule      string
		o             Options
		want, refusal string
	}{
		{"0 3 ? * 2-6 *", ours, "0 3 * * 1-5", ""},
		{"0 3 1 * ? *", ours, "0 3 1 * *", ""},
		{"0 */5 * * * *", ours, "", `write "*/5 * * * *"; to run at "0 */5 * * *", write that`},
		{"0 0 3 * * *", ours, "", `write "0 3 * * *"`},
		{"0 0 3 * * ?", ours, "", `write "0 3 * * *"`},
		{"0 0 3 ? * MON", ours, "", `write "0 3 * * MON"`},
		{"0 30 3 * * *", ours, "", `write "30 3 * * *"`},
		{"0 3 ? * MON 2027", ours, "", "neither seconds nor years"},
		{"0 3 ? * 0-4 *", ours, "", "neither seconds nor years"},
		{"0 */5 * * * *", Options{File: "deploy/convox.yml"}, "0 */5 * * *", ""},
		{"0 */5 * * * *", live("0 */5 * * * *"), "0 */5 * * *", ""},
		{"0 */6 * * * *", live("0 */5 * * * *"), "", "neither seconds nor years"},
		{"0 */5 * * * *", live("0 */5 * * *"), "", "neither seconds nor years"},
	} {
		got, err := newSchedule(c.schedule, c.o)
		if c.refusal == "" && (err != nil || got != c.want) {
			t.Errorf("%q in %s runs at %q: %v; want %q", c.schedule, c.o.File, got, err, c.want)
		}
		if c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%q in %s: %v; want a refusal with %s", c.schedule, c.o.File, err, c.refusal)
		}
	}
}

// drawField returns a list of values, ranges and steps. Every value in the second result is one higher.
func drawField(t *rapid.T, low, high int) (field, shifted string) {
	var parts [2][]string
	for range rapid.IntRange(1, 2).Draw(t, "parts") {
		from := rapid.IntRange(low, high).Draw(t, "from")
		to, step := rapid.IntRange(from, high).Draw(t, "to"), rapid.IntRange(1, high).Draw(t, "step")
		form := rapid.SampledFrom([]string{"A", "A-B", "A-B/S", "A/S"}).Draw(t, "form")
		for i, by := range []int{0, 1} {
			form := form
			if form == "A/S" && high == 6 && by == 0 {
				form = "A-6/S" // cron(8) goes on to day 7, and the library does not
			}
			values := strings.NewReplacer("A", strconv.Itoa(from+by), "B", strconv.Itoa(to+by), "S", strconv.Itoa(step))
			parts[i] = append(parts[i], values.Replace(form))
		}
	}
	return strings.Join(parts[0], ","), strings.Join(parts[1], ",")
}

// drawSchedule returns five fields, and the day of the week as AWS numbers it.
func drawSchedule(t *rapid.T) (fields []string, awsDay string) {
	for i, limits := range [][2]int{{0, 59}, {0, 23}, {1, 28}, {1, 12}, {0, 6}} {
		field, shifted := drawField(t, limits[0], limits[1])
		stars := []string{field, "*", "*/" + strconv.Itoa(rapid.IntRange(2, 6).Draw(t, "every"))}
		if i == 4 && fields[2] != "*" && fields[2][0] == '*' {
			stars = stars[1:2] // cron(8) and the library disagree on */N beside another day; see TestClocksThatChange
		} else if i == 4 && fields[2] != "*" {
			stars = stars[:2]
		}
		if chosen := rapid.SampledFrom(stars).Draw(t, "field"); chosen != field {
			field, shifted = chosen, chosen
		}
		fields, awsDay = append(fields, field), shifted
	}
	return fields, awsDay
}

// runsLike checks that a timer with a schedule runs when the library runs five fields.
func runsLike(t *rapid.T, schedule string, fields []string) {
	want, err := reference.ParseStandard("TZ=UTC " + strings.Join(fields, " "))
	if err != nil {
		t.Fatal(err)
	}
	read, err := newSchedule(schedule, Options{File: "slipway.yml"})
	if err != nil {
		t.Fatalf("%q: %v", schedule, err)
	}
	got, err := cron.Parse(read, "")
	if err != nil {
		t.Fatal(err)
	}
	for at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() == 2027; at = at.Add(53 * time.Hour) {
		if !got.Next(at).Equal(want.Next(at)) {
			t.Fatalf("after %s, %q runs at %s, want %s", at, schedule, got.Next(at), want.Next(at))
		}
	}
}

// TestSchedulesMeanWhatTheyMeanElsewhere compares timers with the cron library of Kubernetes and CloudNativePG.
func TestSchedulesMeanWhatTheyMeanElsewhere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fields, awsDay := drawSchedule(t)
		runsLike(t, strings.Join(fields, " "), fields)

		weekly := slices.Clone(fields)
		weekly[2] = "*"
		runsLike(t, strings.Join([]string{fields[0], fields[1], "?", fields[3], awsDay, "*"}, " "), weekly)

		for _, five := range []string{strings.Join(fields, " "), strings.Join(fields[:4], " ") + " ?",
			strings.Join([]string{fields[0], fields[1], "?", fields[3], fields[4]}, " ")} {
			advice := strconv.Quote(strings.ReplaceAll(five, "?", "*"))
			if read, err := newSchedule("0 "+five, Options{File: "slipway.yml"}); err == nil || !strings.Contains(err.Error(), advice) {
				t.Fatalf("%q begins with seconds, and runs at %q: %v", "0 "+five, read, err)
			}
		}
	})
}
