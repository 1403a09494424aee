package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// pictureURL returns a presigned URL for the picture of an item. The link to the bucket sets these variables, in the
// rack and at AWS.
func pictureURL(ctx context.Context, method, item string) (string, error) {
	region := os.Getenv("AWS_REGION")
	endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), "https://s3."+region+".amazonaws.com")
	at := fmt.Sprintf("%s/%s/pictures/%s?X-Amz-Expires=600", endpoint, os.Getenv("PICTURES_NAME"), url.PathEscape(item))
	r, err := http.NewRequest(method, at, nil)
	if err != nil {
		return "", err
	}
	keys := aws.Credentials{
		AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	signed, _, err := signer.PresignHTTP(ctx, keys, r, "UNSIGNED-PAYLOAD", "s3", region, time.Now())
	return signed, err
}

// showPicture sends the browser to the bucket.
func showPicture(w http.ResponseWriter, r *http.Request) {
	at, err := pictureURL(r.Context(), http.MethodGet, r.PathValue("item"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	http.Redirect(w, r, at, http.StatusFound)
}

// storePicture reads the picture of the item that the command line names.
func storePicture(ctx context.Context) error {
	if len(os.Args) < 3 {
		return errors.New("usage: shop picture ITEM < FILE")
	}
	picture, err := io.ReadAll(os.Stdin)
	at, err2 := pictureURL(ctx, http.MethodPut, os.Args[2])
	r, err3 := http.NewRequestWithContext(ctx, http.MethodPut, at, bytes.NewReader(picture))
	if err := errors.Join(err, err2, err3); err != nil {
		return err
	}
	r.Header.Set("Content-Type", http.DetectContentType(picture))
	answer, err := bucketClient().Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(answer.Body)
		return fmt.Errorf("the bucket answers %s: %s", answer.Status, why)
	}
	fmt.Printf("the picture is at /pictures/%s\n", os.Args[2])
	return nil
}

// bucketClient trusts the CAs in AWS_CA_BUNDLE, as the SDKs do.
func bucketClient() *http.Client {
	bundle, _ := os.ReadFile(os.Getenv("AWS_CA_BUNDLE"))
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(bundle) {
		return http.DefaultClient
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
}
