package dispatch

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
)

// IssueCertificate signs a certificate for hosts of the route table. It refuses other hosts, so that a node cannot get
// certificates for names that the rack does not serve. Without hosts, the certificate is for the rack's own domain.
func (s *Server) IssueCertificate(
	ctx context.Context, r *pb.IssueCertificateRequest,
) (*pb.IssueCertificateReply, error) {
	if err := s.cfg.Authorize(ctx, ""); err != nil {
		return nil, pb.Error(err)
	}
	served := map[string]bool{}
	for _, route := range routeTable(s.cfg.Store.View()).Routes { // its barrier has the hosts of paths
		for _, h := range route.Hosts {
			served[h] = true
		}
	}
	for _, h := range r.Host {
		if !served[h] {
			return nil, pb.Error(api.Errorf(api.CodeDenied, "host %q is not in the route table", h))
		}
	}
	hosts := r.Host
	if len(hosts) == 0 {
		hosts = []string{s.cfg.Store.View().Rack().Domain}
	}
	rack := s.cfg.Store.View().Rack()
	for _, host := range r.Host { // the names that redirect to these
		if labels, ok := strings.CutSuffix(host, "."+rack.Domain); ok {
			for _, redirect := range rack.Redirects(labels) {
				hosts = append(hosts, redirect.From)
			}
		}
	}
	pem, err := s.cfg.Issue(hosts...)
	if err != nil {
		return nil, pb.Error(err)
	}
	return &pb.IssueCertificateReply{Pem: pem}, nil
}

// GetCertificate returns a certificate of the route table, with its key, or the keys of session tickets. Only the
// leader answers, because the others may still have the one before a renewal.
func (s *Server) GetCertificate(ctx context.Context, r *pb.GetCertificateRequest) (*pb.IssueCertificateReply, error) {
	if err := s.cfg.Authorize(ctx, ""); err != nil {
		return nil, pb.Error(err)
	}
	if err := s.requireLeader(func(md metadata.MD) { _ = grpc.SetTrailer(ctx, md) }); err != nil {
		return nil, pb.Error(err)
	}
	v := s.cfg.Store.View()
	if keys, ok := v.TicketKeys(); ok && r.Id == api.TicketKeysID {
		text, err := s.cfg.Secrets.TicketKeys(keys)
		return &pb.IssueCertificateReply{Pem: []byte(text)}, pb.Error(err)
	}
	c, ok := v.Certificate(r.Id)
	if !ok || c.Chain == "" {
		return nil, pb.Error(api.NotFound("certificate", r.Id, nil))
	}
	key, err := s.cfg.Secrets.Certificate(c)
	if err != nil {
		return nil, pb.Error(err)
	}
	return &pb.IssueCertificateReply{Pem: []byte(strings.TrimSpace(c.Chain) + "\n" + key)}, nil
}
