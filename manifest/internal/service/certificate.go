package service

import (
	"time"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// certificateLifeMin is the shortest life of a certificate. The rack renews it after two thirds.
const certificateLifeMin = time.Hour

func (l *Loader) certificate(spec *api.ServiceSpec, n *tree.Node) {
	spec.Certificate = n.Get("id").String("")
	text := n.Get("duration")
	if text == nil {
		return
	}
	d, err := time.ParseDuration(text.String(""))
	if err != nil || d < certificateLifeMin {
		l.Problem(text, "service %s certificate duration %s is not valid", spec.Name,
			tree.Short(text.Source)).Hint("write hours, such as 2160h for 90 days")
	}
	spec.CertificateLife = d
}
