package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"slipway/internal/textfile"
)

// repository has the tags of each image that Docker still builds.
type repository [][]string

// parse reads a file of the list. Blank lines separate its images, and an indented line continues a field.
func parse(text string) (listed repository, err error) {
	var tags []string
	field := ""
	for i, line := range strings.Split(textfile.Decode(text)+"\n", "\n") {
		value := line
		switch {
		case strings.HasPrefix(line, "#"):
			continue
		case strings.TrimSpace(line) == "":
			if len(tags) > 0 {
				listed = append(listed, tags)
			}
			tags, field = nil, ""
		case field == "" || line[0] != ' ' && line[0] != '\t':
			var ok bool
			if field, value, ok = strings.Cut(line, ":"); !ok {
				return nil, fmt.Errorf("line %d is not a field such as \"Tags: 1, latest\"", i+1)
			}
		}
		if field == "Tags" || field == "SharedTags" {
			tags = append(tags, strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)
		}
	}
	if listed == nil {
		return nil, errors.New("the file has no tags")
	}
	return listed, nil
}

// aliases returns all tags of the first image that has a tag; nil if none has it.
func (r repository) aliases(tag string) []string {
	for _, tags := range r {
		if slices.Contains(tags, tag) {
			return tags
		}
	}
	return nil
}
