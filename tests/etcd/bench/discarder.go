package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"

	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The frame types and flags of HTTP/2 (RFC 9113) that a discarder needs.
const (
	dataFrame, headersFrame, resetFrame, settingsFrame, windowFrame = 0, 1, 3, 4, 8
	endStream, settingsAck, endHeaders                              = 1, 1, 4
)

// discarder repeats one gRPC call on a plaintext connection, and reads only the frame headers of the responses.
// A library's client needs about as much CPU time as the server, so two cores could not show what a second loop gains.
type discarder struct {
	*trial
	connection net.Conn
	input      *bufio.Reader
	head, body []byte // of the request
	output     []byte // frames that go out with the next request
	stream     uint32
}

func (t *trial) newDiscarder(address, path string, request proto.Message) *discarder {
	const window = 1 << 30
	connection := must(net.Dial("tcp", address))(t)
	t.Cleanup(func() { connection.Close() })
	d := &discarder{trial: t, connection: connection, input: bufio.NewReaderSize(connection, 256<<10), stream: 1}
	for _, header := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", address}, {"content-type", "application/grpc"},
	} {
		d.head = append(d.head, 0) // a literal that is not indexed (RFC 7541)
		for _, text := range header {
			d.head = append(append(d.head, byte(len(text))), text...)
		}
	}
	message := must(proto.Marshal(request))(t)
	d.body = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	d.output = []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	d.queue(settingsFrame, 0, 0, binary.BigEndian.AppendUint32([]byte{0, 4}, window)) // the window of each stream
	d.queue(windowFrame, 0, 0, binary.BigEndian.AppendUint32(nil, window))
	return d
}

func (d *discarder) queue(kind, flags byte, stream uint32, payload []byte) {
	d.output = append(binary.BigEndian.AppendUint32(d.output, uint32(len(payload))<<8|uint32(kind)), flags)
	d.output = append(binary.BigEndian.AppendUint32(d.output, stream), payload...)
}

// call returns the size of the response.
func (d *discarder) call() (size int) {
	d.queue(headersFrame, endHeaders, d.stream, d.head)
	d.queue(dataFrame, endStream, d.stream, d.body)
	must(d.connection.Write(d.output))(d)
	d.output, d.stream = d.output[:0], d.stream+2
	for header := make([]byte, 9); ; {
		_, err := io.ReadFull(d.input, header)
		cluster.Must(d, err)
		length, kind, flags := int(binary.BigEndian.Uint32(header)>>8), header[3], header[4]
		must(d.input.Discard(length))(d)
		switch {
		case kind == dataFrame:
			size += length
		case kind == settingsFrame && flags&settingsAck == 0:
			d.queue(settingsFrame, settingsAck, 0, nil)
		case kind == resetFrame || (kind == headersFrame && flags&endStream != 0):
			d.queue(windowFrame, 0, 0, binary.BigEndian.AppendUint32(nil, uint32(max(size, 1))))
			return size
		}
	}
}
