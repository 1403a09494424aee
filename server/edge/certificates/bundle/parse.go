package bundle

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"slipway/api"
)

const (
	begin = "-----BEGIN "
	// byteOrderMark is what some editors write at the start of a file.
	byteOrderMark = "\uFEFF"
)

// parse finds the certificates and keys in a file.
func parse(file []byte, password string) (*contents, error) {
	if !bytes.Contains(file, []byte(begin)) {
		return parsePKCS12(file, password)
	}
	// Files that were joined have byte order marks in the middle, and blocks that do not start on a new line.
	rest := []byte(strings.NewReplacer(byteOrderMark, "", begin, "\n"+begin).Replace(string(file)))
	found, read := &contents{}, 0
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		read++
		if err := found.add(block, password); err != nil {
			return nil, err
		}
	}
	if n := bytes.Count(file, []byte(begin)); read != n {
		return nil, api.Errorf(api.CodeInvalid, "%d of the %d blocks in the file are damaged; copy it again", n-read, n)
	}
	return found, nil
}

// add adds what is in a block. It ignores blocks of other types, such as parameters and requests.
func (c *contents) add(block *pem.Block, password string) error {
	switch {
	case block.Type == "CERTIFICATE" || block.Type == "X509 CERTIFICATE":
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "a certificate in the file cannot be read: %w", err)
		}
		c.certs = append(c.certs, cert)
	case strings.HasSuffix(block.Type, "PRIVATE KEY"):
		key, err := readKey(block, password)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(c.keys, func(k crypto.Signer) bool { return same(k.Public(), key.Public()) }) {
			c.keys = append(c.keys, key)
		}
	}
	return nil
}

func readKey(block *pem.Block, password string) (crypto.Signer, error) {
	der, encrypted := block.Bytes, block.Type == "ENCRYPTED PRIVATE KEY"
	//lint:ignore SA1019 Its encryption is weak, but keys that have it exist.
	old := x509.IsEncryptedPEMBlock(block)
	if (encrypted || old) && password == "" {
		return nil, errNoPassword()
	}
	var err error
	if old {
		//lint:ignore SA1019 Its encryption is weak, but keys that have it exist.
		if der, err = x509.DecryptPEMBlock(block, []byte(password)); err != nil {
			return nil, errWrongPassword(err)
		}
	}
	var key any
	switch {
	case encrypted:
		if key, err = decrypt(der, password); err != nil {
			return nil, errWrongPassword(err)
		}
	case block.Type == "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(der)
	case block.Type == "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(der)
	default:
		key, err = x509.ParsePKCS8PrivateKey(der)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the key (%s) cannot be read: %w", strings.ToLower(block.Type), err)
	}
	return signer(key)
}

// decrypt reads an encrypted key. The library panics if some lengths in it are wrong.
func decrypt(der []byte, password string) (key any, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the key is damaged")
		}
	}()
	return pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
}

func signer(key any) (crypto.Signer, error) {
	s, ok := key.(crypto.Signer)
	if !ok {
		return nil, api.Errorf(api.CodeInvalid, "the key cannot sign, so it is not that of a certificate")
	}
	return s, nil
}

func parsePKCS12(file []byte, password string) (*contents, error) {
	key, cert, others, err := pkcs12.DecodeChain(file, password)
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword) && password == "":
		return nil, errNoPassword()
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, errWrongPassword(err)
	case err != nil:
		return nil, api.Errorf(api.CodeInvalid, "the file is neither PEM nor PKCS#12 with a certificate and its key: %w", err)
	}
	s, err := signer(key)
	if err != nil {
		return nil, err
	}
	return &contents{certs: append(others, cert), keys: []crypto.Signer{s}}, nil
}

func errNoPassword() error {
	return api.Errorf(api.CodeInvalid, "the key is encrypted; its password is needed")
}

func errWrongPassword(err error) error {
	return api.Errorf(api.CodeInvalid, "the key cannot be decrypted; check the password: %w", err)
}
