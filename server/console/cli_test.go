package console

import (
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) ReadReleaseFile(r *pb.ReleaseFileRequest, stream grpc.ServerStreamingServer[pb.BackupChunk]) error {
	if r.GetName() != "slipway-windows-amd64.exe" {
		return pb.Error(api.Errorf(api.CodeNotFound, "the release has no such file"))
	}
	return stream.Send(&pb.BackupChunk{Data: []byte("a program")})
}

func TestDownloadOfTheCLI(t *testing.T) {
	u, _ := newUser(t)
	w := u.get("cli/slipway-windows-amd64.exe/download")
	if w.Body.String() != "a program" || !strings.Contains(w.Header().Get("Content-Disposition"), "slipway.exe") {
		t.Errorf("the download is %q with the header %v", w.Body, w.Header())
	}
	w = u.get("cli/slipway-plan9-amd64/download")
	if w.Code != http.StatusNotFound || w.Header().Get("Content-Disposition") != "" {
		t.Errorf("a file that the rack lacks has status %d and the header %v", w.Code, w.Header())
	}
}
