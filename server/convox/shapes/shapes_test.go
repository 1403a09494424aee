package shapes

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestAnswersHaveTheNamesOfConvox looks for the fields that clients of Convox read. Those of things
// that this rack does not have are not there.
func TestAnswersHaveTheNamesOfConvox(t *testing.T) {
	for names, v := range map[string]any{
		"generation locked name parameters release router status":                                                    App{},
		"id app description entrypoint git-sha logs manifest process release reason repository status started ended": Build{},
		"id app build env manifest description created":                                                              Release{},
		"id app command cpu host image instance memory name ports release started status":                            Process{},
		"count cpu domain memory name ports nlb":                                                                     Service{},
		"balancer container certificate":                                                                             servicePort{},
		"id agent cpu memory private-ip public-ip processes status started cpu-capacity cpu-allocatable":             Instance{},
		"count domain name outputs parameters provider rack-domain region status type version":                       System{},
		"cluster-cpu cluster-memory process-count process-cpu process-memory":                                        Capacity{},
		"id domain domains expiration status":                                                                        Certificate{},
		"endpoint name ports service":                                                                                Balancer{},
		"protocol source target":                                                                                     balancerPort{},
		"server username password":                                                                                   Registry{},
		"name status":                                                                                                RackName{},
		"url":                                                                                                        Object{},
		"token":                                                                                                      JWT{},
	} {
		var have []string
		for f := range reflect.TypeOf(v).Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			have = append(have, name)
		}
		for name := range strings.FieldsSeq(names) {
			if !slices.Contains(have, name) {
				t.Errorf("%T has no %s, but %q", v, name, have)
			}
		}
	}
}
