// A worker for long jobs. It needs WEBHOOK_SECRET, and XCRON_NODES unless xcron is on this machine.
package main

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// After SIGTERM, jobs have this many seconds to finish, and then 5 more to end and report.
const finishWithin = 25

var requiresFullSignature = os.Getenv("REQUIRE_FULL_SIGNATURE") != "false"

// errGiveUp fails the run for good. Any other error is retried.
var errGiveUp = errors.New("giving up")

type job struct {
	run       string
	url       *url.URL
	scheduled string
	progress  atomic.Value
}

// A run is locked by the attempt that works, so that a retry waits for it.
type run struct {
	sync.Mutex
	isDone bool
}

type worker struct {
	nodes  []string
	secret []byte
	late   context.Context
	jobs   sync.WaitGroup

	gate       sync.Mutex
	tokens     map[string]bool
	runs       map[string]*run
	isStopping bool
}

// Replace settle with your work. Compute the business date from job.scheduled (Unix seconds).
func settle(stop context.Context, job *job) error {
	batches, err := strconv.Atoi(job.url.Query().Get("batches"))
	if err != nil || batches < 1 {
		return fmt.Errorf("%w: there is no batch", errGiveUp)
	}
	for batch := 1; batch <= batches; batch++ {
		if stop.Err() != nil {
			return stop.Err()
		}
		fmt.Println(job.run, "batch", batch)
		time.Sleep(time.Second)
		job.progress.Store(float64(batch) / float64(batches))
	}
	return nil
}

func (w *worker) work(job *job, run *run, token string) {
	defer w.jobs.Done()
	stop, cancel := context.WithCancel(w.late)
	defer cancel()
	var hasEnded atomic.Bool
	defer hasEnded.Store(true)
	go func() {
		for ; !hasEnded.Load(); time.Sleep(time.Second) {
			if w.report(map[string]any{"token": token, "status": "running", "progress": job.progress.Load()}) {
				cancel()
			}
		}
	}()

	if err := attempt(stop, job, run); err != nil {
		retry := !errors.Is(err, errGiveUp)
		w.report(map[string]any{"token": token, "status": "failed", "message": err.Error(), "retry": retry})
	} else {
		w.report(map[string]any{"token": token, "status": "ok", "message": "settled"})
	}
}

func attempt(stop context.Context, job *job, run *run) (err error) {
	run.Lock()
	defer run.Unlock()
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	if !run.isDone {
		err = settle(stop, job)
		run.isDone = err == nil
	}
	return err
}

// report tries until a node has judged the report. It returns whether to stop.
func (w *worker) report(fields map[string]any) bool {
	body, _ := json.Marshal(fields)
	client := http.Client{Timeout: 5 * time.Second}
	for ; ; time.Sleep(time.Second) {
		for _, node := range w.nodes {
			response, err := client.Post(node+"/xcron/reportRun", "application/json", bytes.NewReader(body))
			if err != nil {
				continue
			}

			// Only the body tells xcron's verdict from the error page of a proxy.
			var answer struct {
				Code int
				Data struct{ Stop *bool }
			}
			_ = json.NewDecoder(response.Body).Decode(&answer)
			response.Body.Close()
			if answer.Code == 1000 || answer.Code == 1030 || answer.Code == 1040 {
				return true
			}
			if answer.Data.Stop != nil {
				return *answer.Data.Stop
			}
		}
	}
}

func (w *worker) isGenuine(request *http.Request, body []byte) bool {
	header := request.Header
	id, sent := header.Get("webhook-id"), header.Get("webhook-timestamp")
	seconds, err := strconv.ParseInt(sent, 10, 64)
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > 300*time.Second {
		return false
	}
	if !requiresFullSignature {
		return w.isSigned(header.Get("webhook-signature"), id+"."+sent+".", body)
	}

	var names []string
	for name := range header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-xcron-") && name != "x-xcron-signature" {
			names = append(names, name)
		}
	}
	sort.Strings(names)

	// Behind a proxy, put the host and the path of the task's URL here.
	lines := []string{"xcron-v1", request.Method, request.Host, request.RequestURI, id, sent}
	for _, name := range names {
		lines = append(lines, name+":"+header.Get(name))
	}
	return w.isSigned(header.Get("X-Xcron-Signature"), strings.Join(lines, "\n")+"\n\n", body)
}

func (w *worker) isSigned(signatures, head string, body []byte) bool {
	mac := hmac.New(sha256.New, w.secret)
	fmt.Fprintf(mac, "%s%s", head, body)
	expected := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	for _, given := range strings.Fields(signatures) {
		if hmac.Equal([]byte(given), []byte(expected)) {
			return true
		}
	}
	return false
}

// accept returns the status of the response. A test starts nothing, and neither does a token that comes again.
func (w *worker) accept(request *http.Request) int {
	body, err := io.ReadAll(io.LimitReader(request.Body, 8<<20))
	id, token := request.Header.Get("webhook-id"), request.Header.Get("X-Xcron-Report-Token")
	w.gate.Lock()
	defer w.gate.Unlock()
	switch {
	case err != nil || !w.isGenuine(request, body):
		return http.StatusUnauthorized
	case request.Header.Get("X-Xcron-Test") == "true":
		return http.StatusOK
	case token == "":
		return http.StatusBadRequest
	case w.tokens[token]:
		return http.StatusAccepted
	case w.isStopping:
		return http.StatusServiceUnavailable
	}

	w.tokens[token] = true
	if w.runs[id] == nil {
		w.runs[id] = &run{}
	}
	w.jobs.Add(1)
	go w.work(&job{run: id, url: request.URL, scheduled: request.Header.Get("X-Xcron-Scheduled-Time")}, w.runs[id], token)
	return http.StatusAccepted
}

func main() {
	secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(os.Getenv("WEBHOOK_SECRET"), "whsec_"))
	if err != nil || len(secret) < 24 {
		log.Fatal("WEBHOOK_SECRET must be a signing secret of the servers")
	}
	late, cancelJobs := context.WithCancel(context.Background())
	defer cancelJobs()
	w := &worker{secret: secret, late: late, tokens: map[string]bool{}, runs: map[string]*run{}}
	if w.nodes = strings.Fields(os.Getenv("XCRON_NODES")); len(w.nodes) == 0 {
		w.nodes = []string{"http://localhost:8000"}
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		response.WriteHeader(w.accept(request))
	})
	go func() { log.Fatal(http.ListenAndServe("127.0.0.1:9003", nil)) }()

	<-signals
	w.gate.Lock()
	w.isStopping = true
	w.gate.Unlock()
	time.AfterFunc(finishWithin*time.Second, cancelJobs)
	time.AfterFunc((finishWithin+5)*time.Second, func() { os.Exit(1) })
	w.jobs.Wait()
}
