package bucket

import (
	"encoding/xml"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"slipway/api"
)

// ReadOnly returns a handler that a Client can use as its endpoint, with any keys and any region but "". It serves the
// files of the folder, and refuses everything else. So a program can read them without being able to change the bucket.
func (f Folder) ReadOnly() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, ok := strings.CutPrefix(r.URL.Path, "/"+f.Client.at.Bucket+"/")
		if !ok || r.Method != http.MethodGet || r.URL.RawQuery != "" || r.Header.Get("Range") != "" ||
			!strings.HasPrefix(name, f.Prefix) || strings.Contains(name+"/", "/../") {
			refuse(w, http.StatusForbidden, "ReadOnly", "only the files of the rack can be read")
			return
		}
		body, info, _, err := minio.Core{Client: f.Client.client}.GetObject(r.Context(), f.Client.at.Bucket, name,
			minio.GetObjectOptions{})
		if err = f.Client.explain("read from", err); api.CodeOf(err) == api.CodeNotFound {
			refuse(w, http.StatusNotFound, "NoSuchKey", err.Error())
			return
		} else if err != nil {
			refuse(w, http.StatusBadGateway, "NotRead", err.Error())
			return
		}
		defer body.Close()
		w.Header().Set("Content-Length", strconv.FormatInt(info.Size, 10))
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("ETag", strconv.Quote(info.ETag))
		_, _ = io.Copy(w, body) // the client notices that the length is wrong
	})
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).Encode(minio.ErrorResponse{Code: code, Message: message}) // fails if the client is gone
}
