package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"text/tabwriter"

	"slipway/internal/upstream"
)

func main() {
	if len(os.Args) != 2 || os.Args[1] == "" {
		fmt.Fprintln(os.Stderr, "name the directory with Docker's list of official images: "+advice)
		os.Exit(2)
	}
	stale, err := report(os.Stdout, os.DirFS(os.Args[1]), upstream.Defaults())
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v; %s\n", os.Args[1], err, advice)
		os.Exit(2)
	}
	if stale > 0 {
		os.Exit(1)
	}
}

const advice = "clone github.com/docker-library/official-images, and run make versions LIBRARY=official-images/library"

// report writes a line for each default, and returns how many are stale.
func report(w io.Writer, library fs.FS, defaults []upstream.Default) (stale int, err error) {
	var findings []finding
	found := false
	for _, d := range defaults {
		var listed repository
		if name, ok := officialRepository(d.Name); ok {
			if listed, err = readRepository(library, name); err != nil {
				return 0, err
			}
		}
		found = found || listed != nil
		findings = append(findings, judge(d, listed))
	}
	if !found {
		return 0, errors.New("it has no file for any default image")
	}
	counts := map[verdict]int{}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for i, f := range findings {
		counts[f.verdict]++
		fmt.Fprintf(table, "%s\t%s\t%s\n", f.verdict, defaults[i].Name, f.detail)
	}
	fmt.Fprintf(table, "\n%d stale, %d current, %d kept for a reason, %d not checked\n",
		counts[isStale], counts[isCurrent], counts[isKept], counts[isUnchecked])
	if counts[isStale] > 0 {
		fmt.Fprintln(table, "In internal/upstream, append a newer default or give a reason to stay.")
	}
	return counts[isStale], table.Flush()
}

// readRepository returns nil for a repository that the list does not have.
func readRepository(library fs.FS, name string) (repository, error) {
	text, err := fs.ReadFile(library, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	listed, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return listed, nil
}
