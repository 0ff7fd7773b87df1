//go:build go1.27

// This file describes what goes wrong during a command. It tells three cases apart:
//
//   - A panic is a bug of the library.
//   - A logged error, such as slog.Error("disk is slow"), is only counted.
//   - An escape means that the kit has lost control of a goroutine: it runs outside the member's bubble,
//     or blocks the bubble. The results then cannot be trusted, so quorate stops without blaming the
//     library.

package main

import (
	"fmt"
	"log/slog"
	"os"
	"path"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
)

// LogError reports an error that the library has logged and survived. The kit calls it for the default
// logger of log/slog. If the library has its own logger interface, call it from there.
func LogError(message string) {
	text := addStack(message)
	loggedErrors.Lock()
	defer loggedErrors.Unlock()
	loggedErrors.texts = append(loggedErrors.texts, text)
}

var loggedErrors struct {
	sync.Mutex
	texts []string
}

func takeLoggedErrors() (texts []string) {
	loggedErrors.Lock()
	defer loggedErrors.Unlock()
	texts, loggedErrors.texts = loggedErrors.texts, nil
	return texts
}

// recordLoggedErrors makes the default logger call LogError, in addition to printing.
func recordLoggedErrors() {
	omitTimeAndLevel := func(_ []string, attr slog.Attr) slog.Attr {
		if attr.Key == slog.TimeKey || attr.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return attr
	}
	options := &slog.HandlerOptions{Level: slog.LevelError, ReplaceAttr: omitTimeAndLevel}
	print, record := slog.NewTextHandler(os.Stderr, nil), slog.NewTextHandler(errorRecorder{}, options)
	slog.SetDefault(slog.New(slog.NewMultiHandler(print, record)))
}

type errorRecorder struct{}

func (errorRecorder) Write(line []byte) (int, error) {
	LogError(strings.TrimSpace(string(line)))
	return len(line), nil
}

// firstEscape, once set, is the response to every later command.
var firstEscape atomic.Pointer[string]

func reportEscape(text string) { firstEscape.CompareAndSwap(nil, &text) }

func hasEscaped() bool { return firstEscape.Load() != nil }

// These match parts of a goroutine's stack dump, such as:
//
//	goroutine 7 [sync.Mutex.Lock, synctest bubble 2]:
//	main.(*server).save(0xc000)
//		/src/server.go:12 +0x1d
var (
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ [^[]*\[([^,\]]+).*synctest bubble (\d+)`)
	goroutineFrame  = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.+):(\d+)`)
)

// findBlockedGoroutine describes a goroutine that keeps the current bubble from becoming idle. It returns
// "" while some goroutine is still running. An endless loop is a bug of the library, which quorate
// reports after its own timeout.
func findBlockedGoroutine() string {
	stacks := strings.Split(dumpAllStacks(), "\n\n")
	var bubbleID, blocked string
	for _, stack := range stacks {
		if header := goroutineHeader.FindStringSubmatch(stack); header != nil && strings.Contains(stack, ".runBubbleTask(") {
			bubbleID = header[2]
		}
	}
	for _, stack := range stacks {
		header := goroutineHeader.FindStringSubmatch(stack)
		if header == nil || header[2] != bubbleID {
			continue
		}
		switch state := header[1]; {
		case state == "running" || state == "runnable":
			return ""
		case blocked == "" && !strings.Contains(state, "(durable)"):
			blocked = describeBlocked(state, stack)
		}
	}
	return blocked
}

func describeBlocked(state, stack string) string {
	text := fmt.Sprintf("a goroutine is blocked in %s, on something that the kit does not control", state)
	if strings.Contains(state, "Mutex.") {
		text = fmt.Sprintf("a goroutine is blocked in %s. If the library holds that lock during I/O, see kit_mutex.go", state)
	}
	for _, frame := range goroutineFrame.FindAllStringSubmatch(stack, -1) {
		text += formatFrame(frame[1], frame[2], frame[3])
	}
	return text
}

func dumpAllStacks() string {
	for size := 1 << 20; ; size *= 4 {
		buffer := make([]byte, size)
		if length := runtime.Stack(buffer, true); length < size {
			return string(buffer[:length])
		}
	}
}

// addStack returns the message, followed by the stack of the calling goroutine.
func addStack(message any) string {
	text := fmt.Sprint(message)
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		frame, hasMore = frames.Next()
		text += formatFrame(frame.Function, frame.File, frame.Line)
	}
	return text
}

// runtimeFunction matches the functions that would only push the library's own frames out of view.
var runtimeFunction = regexp.MustCompile(`^(runtime\.|internal/|testing[./]|log/slog\.)`)

// formatFrame returns one line of a stack, or "" for a frame of the kit or the runtime. It omits addresses
// and directories, because they differ between runs, and the text is saved in files that users share.
func formatFrame(function, file string, line any) string {
	file = path.Base(file)
	isInKit := strings.HasPrefix(function, "main.") && (file == "kit.go" || strings.HasPrefix(file, "kit_"))
	if isInKit || runtimeFunction.MatchString(function) {
		return ""
	}
	return fmt.Sprintf("\n    at %s (%s:%v)", function, file, line)
}
