// Kafka's wire format, in flexible versions only.

package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

type uuid [16]byte
type uvar int // also the number of tagged fields, and a tag
type items int

const done = uvar(0) // ends a structure without tagged fields

func newID() (id uuid) { rand.Read(id[:]); id[0] = 4; return }

// put appends fields. An int has 32 bits, and a []byte is the value of a tagged field.
func put(b []byte, fields ...any) []byte {
	for _, field := range fields {
		switch v := field.(type) {
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		case uvar:
			b = binary.AppendUvarint(b, uint64(v))
		case items:
			b = binary.AppendUvarint(b, uint64(v+1))
		case string:
			b = append(put(b, items(len(v))), v...)
		case []byte:
			b = append(put(b, uvar(len(v))), v...)
		case uuid:
			b = append(b, v[:]...)
		default:
			b, _ = binary.Append(b, binary.BigEndian, v)
		}
	}
	return b
}

// A reader decodes bytes, and takes more from its connection if it has one.
type reader struct {
	b, buffer []byte
	conn      net.Conn
	at        int
}
type broken struct{ error }

func must(err error) {
	if err != nil {
		panic(broken{err})
	}
}
func (r *reader) take(n int) []byte {
	if have := len(r.b); have < n {
		if len(r.buffer) < n {
			r.buffer = make([]byte, max(n, 16<<10))
		}
		copy(r.buffer, r.b)
		more, err := io.ReadAtLeast(r.conn, r.buffer[have:], n-have)
		add("bytes", more)
		must(err)
		r.b = r.buffer[:have+more]
	}
	taken := r.b[:n]
	r.b, r.at = r.b[n:], r.at+n
	return taken
}

var nowhere = make([]byte, 8<<20)

// skip lets the kernel drop long runs of bytes, so that the fleet needs little CPU.
func (r *reader) skip(n int) {
	if n <= len(r.b)+4096 {
		r.take(n)
		return
	}
	n, r.b, r.at = n-len(r.b), nil, r.at+n
	socket, isPlain := r.conn.(*net.TCPConn)
	if !isPlain {
		got, err := io.CopyN(io.Discard, r.conn, int64(n))
		add("bytes", int(got))
		must(err)
		return
	}
	raw, _ := socket.SyscallConn()
	must(raw.Read(func(fd uintptr) bool {
		for n > 0 {
			got, _, err := syscall.Recvfrom(int(fd), nowhere[:min(n, len(nowhere))], syscall.MSG_TRUNC)
			if got <= 0 {
				return err != syscall.EAGAIN
			}
			add("bytes", got)
			n -= got
		}
		return true
	}))
	if n > 0 {
		must(io.EOF)
	}
}
func (r *reader) i8() int     { return int(int8(r.take(1)[0])) }
func (r *reader) i16() int    { return int(int16(binary.BigEndian.Uint16(r.take(2)))) }
func (r *reader) i32() int    { return int(int32(binary.BigEndian.Uint32(r.take(4)))) }
func (r *reader) i64() int64  { return int64(binary.BigEndian.Uint64(r.take(8))) }
func (r *reader) id() uuid    { return uuid(r.take(16)) }
func (r *reader) items() int  { return max(r.uvar()-1, 0) }
func (r *reader) skipString() { r.skip(r.items()) }
func (r *reader) uvar() (n int) {
	for shift := 0; ; shift += 7 {
		c := r.take(1)[0]
		if n |= int(c&127) << shift; c < 128 {
			return
		}
	}
}
func list[T any](r *reader, item func() T) []T {
	all := make([]T, r.items())
	for i := range all {
		all[i] = item()
	}
	return all
}
func (r *reader) tags(visit func(tag int)) {
	for range r.uvar() {
		tag, size := r.uvar(), r.uvar()
		end := r.at + size
		if visit != nil {
			visit(tag)
		}
		r.skip(end - r.at)
	}
}

// each visits an array of structures.
func (r *reader) each(visit func()) {
	for range r.items() {
		visit()
		r.tags(nil)
	}
}

var tlsConfig = sync.OnceValue(func() *tls.Config {
	own, err := tls.LoadX509KeyPair(*tlsDirectory+"/tls.crt", *tlsDirectory+"/tls.key")
	must(err)
	authority, err := os.ReadFile(*tlsDirectory + "/ca.crt")
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots, ServerName: "127.0.0.1"}
})

// A link is one connection of a process, with one request at a time.
type link struct {
	reader
	owner   *process
	name    string
	timeout time.Duration
	node    int
}

func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
		l.owner.sockets.Delete(l.conn)
		l.conn, l.b = nil, nil
	}
}
func (l *link) exchange(key, version int16, body []byte, parse func(*reader)) {
	l.conn.SetDeadline(time.Now().Add(l.timeout))
	_, err := l.conn.Write(append(put(nil, len(body)+11, key, version, 0, int16(0), done), body...))
	must(err)
	size := l.i32()
	end := l.at + size
	if parse != nil {
		l.skip(9) // the header and the throttle time
		parse(&l.reader)
	}
	l.skip(end - l.at)
}
func (l *link) call(node int, key, version int16, body []byte, parse func(*reader)) (ok bool) {
	defer func() {
		if problem := recover(); problem != nil {
			if err := problem.(broken).error; l.conn != nil && l.owner.alive() {
				add(l.name+map[bool]string{true: " timeouts", false: " disconnects"}[os.IsTimeout(err)], 1)
			}
			l.close()
		}
	}()
	if l.node != node || l.conn == nil {
		l.close()
		dialer := net.Dialer{Timeout: 10 * second, LocalAddr: &net.TCPAddr{IP: l.owner.ip}, KeepAlive: -1}
		conn, err := dialer.Dial("tcp4", strings.Split(*controllers, ",")[node-firstController])
		must(err)
		l.conn, l.node = conn, node
		if l.name == "fetch" {
			conn.(*net.TCPConn).SetReadBuffer(102400) // socket.receive.buffer.bytes
		}
		if *tlsDirectory != "" {
			l.conn = tls.Client(conn, tlsConfig())
		}
		l.owner.keep(l.conn)
		l.exchange(18, 3, put(nil, "fleet", "1", done), nil) // ApiVersions
	}
	l.exchange(key, version, body, parse)
	return true
}

// ask repeats a request to the leader that the process knows, until the link's timeout. parse returns the error code.
func (l *link) ask(key, version int16, body []byte, parse func(*reader) int) bool {
	for start := time.Now(); l.owner.alive() && time.Since(start) < l.timeout; time.Sleep(50 * ms) {
		code, node := 0, int(l.owner.leader.Load())
		if node > 0 && l.call(node, key, version, body, func(r *reader) { code = parse(r) }) && code != notController {
			return !refused(l.name, code)
		}
		l.close()
	}
	return false
}
