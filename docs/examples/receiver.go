package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"sort"
	"strconv"
	"strings"
	"time"
)

func isGenuine(secret []byte, request *http.Request, body []byte) bool {
	header := request.Header
	id, sent := header.Get("webhook-id"), header.Get("webhook-timestamp")
	seconds, err := strconv.ParseInt(sent, 10, 64)
	if age := time.Since(time.Unix(seconds, 0)); err != nil || age.Abs() > 5*time.Minute {
		return false
	}
	var names []string
	for name := range header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-xcron-") && name != "x-xcron-signature" {
			names = append(names, name)
		}
	}
	sort.Strings(names)

	// Behind a proxy, put the host and the path of the task's URL here.
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "xcron-v1\n%s\n%s\n%s\n%s\n%s\n", request.Method, request.Host, request.RequestURI, id, sent)
	for _, name := range names {
		fmt.Fprintf(mac, "%s:%s\n", name, header.Get(name))
	}
	fmt.Fprintf(mac, "\n%s", body)
	signature := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	for _, given := range strings.Fields(header.Get("X-Xcron-Signature")) {
		if hmac.Equal([]byte(given), []byte(signature)) {
			return true
		}
	}
	return false
}

func main() {
	secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(os.Getenv("WEBHOOK_SECRET"), "whsec_"))
	if err != nil {
		panic(err)
	}
	http.HandleFunc("/settle", func(response http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil || !isGenuine(secret, request, body) {
			response.WriteHeader(http.StatusUnauthorized)
			return
		}
		if request.Header.Get("X-Xcron-Test") != "true" {
			fmt.Println("settle", string(body))
		}
	})
	panic(http.ListenAndServe("127.0.0.1:9002", nil))
}
