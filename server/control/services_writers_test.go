package control_test

import (
	"testing"

	"slipway/api/pb"
)

func TestAManifestCannotPutTwoWritersOnAVolume(t *testing.T) {
	for attributes, allowed := range map[string]bool{
		"volumes: [/d], scale: 2":                                       false,
		"volumes: [/d], scale: {count: 1-3, targets: {cpu: 70}}":        false,
		"volumes: [/d], deployment: {canary: [5]}":                      false,
		"volumes: [/d], deployment: {strategy: blue-green}":             false,
		"volumes: [/d], scale: 2, deployment: {overlap: true}":          true,
		"volumes: [/d], scale: 2, stateful: true":                       true,
		`volumes: ["d:/d:ro"], scale: 2`:                                true,
		"volumeOptions: [{awsEfs: {id: a, mountPath: /d}}], scale: 2":   true,
		"volumeOptions: [{emptyDir: {id: a, mountPath: /d}}], scale: 2": true,
	} {
		r := newVolumeRack(t)
		if !allowed {
			r.refuses(attributes, r.deploy(attributes))
			r.passes("allow it", r.scale(&pb.ScaleRequest{ShareVolumes: new(true)}))
		}
		r.passes(attributes, r.deploy(attributes))
	}
}

func TestScalingCannotPutTwoWritersOnAVolume(t *testing.T) {
	r, one, two := newVolumeRack(t), new(int32(1)), new(int32(2))
	r.passes("deploy", r.deploy("volumes: [/d], scale: {count: 1-1, targets: {cpu: 70}}"))
	r.refuses("count", r.scale(&pb.ScaleRequest{Count: two}))
	r.passes("allowed", r.scale(&pb.ScaleRequest{Count: two, ShareVolumes: new(true)}))
	r.refuses("withdrawn with two copies", r.scale(&pb.ScaleRequest{ShareVolumes: new(false)}))
	r.passes("reset", r.scale(&pb.ScaleRequest{Reset_: true}))
	r.passes("remembered", r.scale(&pb.ScaleRequest{Count: two}))
	r.passes("withdrawn", r.scale(&pb.ScaleRequest{Count: one, ShareVolumes: new(false)}))
	r.passes("the count overrides the manifest", r.deploy("volumes: [/d], scale: {count: 1-3, targets: {cpu: 70}}"))
	r.refuses("reset to a range", r.scale(&pb.ScaleRequest{Reset_: true}))
	r.refuses("max", r.scale(&pb.ScaleRequest{Max: two}))
}

func TestReplicasGetNoVolumeUnasked(t *testing.T) {
	r := newVolumeRack(t)
	r.passes("deploy", r.deploy("volumes: [/d]"))
	first, _ := r.active()
	r.passes("without the volume", r.deploy(""))
	r.passes("scale", r.scale(&pb.ScaleRequest{Count: new(int32(3))}))
	r.refuses("a new volume", r.deploy("volumes: [/e]"))
	r.passes("rollback", r.finish(r.s.Rollback(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(first)})))
	if s, _ := r.View().Service(webKey); *s.Override.Count != 1 {
		t.Errorf("%d copies have the volume after the rollback", *s.Override.Count)
	}
}
