// For each line "PORT ROOT_FILE", prints whether Go's TLS client accepts the local server.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
)

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		port, rootFile, _ := strings.Cut(input.Text(), " ")
		root, err := os.ReadFile(rootFile)
		if err != nil {
			panic(err)
		}
		config := &tls.Config{ServerName: "localhost", RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(root)
		// Go offers the RSA key exchange only on request.
		config.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_128_GCM_SHA256}
		connection, err := tls.Dial("tcp", "127.0.0.1:"+port, config)
		fmt.Println(err == nil)
		if err == nil {
			connection.Close()
		}
	}
}
