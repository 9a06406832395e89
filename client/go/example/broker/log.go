package main

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"uuid"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const maxBatch = 100 // messages in one request or response

type message struct {
	Epoch int32 // of the leader that accepted it
	Text  string
}

// encode returns a line with a checksum, the epoch and the quoted text.
func (m message) encode() string {
	content := fmt.Sprintf("%d %q", m.Epoch, m.Text)
	return fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(content)), content)
}

func decode(line string) (m message, isValid bool) {
	fmt.Sscanf(line, "%x %d %q", new(uint32), &m.Epoch, &m.Text)
	return m, m.encode() == line
}

// replica is this broker's copy of one partition, in a file with one line for each message.
// The callers of its methods hold the mutex.
type replica struct {
	sync.Mutex
	file      *os.File
	epochs    []int32 // by offset
	positions []int64 // of each line in the file, and of the file's end
	leader    *leader // the latest leadership of this broker, or nil
}

// check exits after a disk error, because the file's content is then unknown.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (r *replica) end() int64 { return int64(len(r.epochs)) }

// epochAt returns -1 if there is no message at the offset.
func (r *replica) epochAt(offset int64) int32 {
	if offset < 0 || offset >= r.end() {
		return -1
	}
	return r.epochs[offset]
}

func (r *replica) startOfEpochAt(offset int64) int64 {
	return int64(sort.Search(len(r.epochs), func(i int) bool { return r.epochs[i] >= r.epochAt(offset) }))
}

func (r *replica) index(epoch int32, line string) {
	r.positions = append(r.positions, r.positions[r.end()]+int64(len(line)))
	r.epochs = append(r.epochs, epoch)
}

// append returns once the messages are on disk.
func (r *replica) append(messages ...message) {
	for _, each := range messages {
		line := each.encode()
		_, err := r.file.WriteAt([]byte(line), r.positions[r.end()])
		check(err)
		r.index(each.Epoch, line)
	}
	check(r.file.Sync())
}

// truncate removes the messages from an offset.
func (r *replica) truncate(offset int64) {
	r.epochs, r.positions = r.epochs[:offset], r.positions[:offset+1]
	check(r.file.Truncate(r.positions[offset]))
	check(r.file.Sync())
}

// read returns the first messages of a range.
func (r *replica) read(from, to int64) (messages []message) {
	for offset := from; offset < to && len(messages) < maxBatch; offset++ {
		line := make([]byte, r.positions[offset+1]-r.positions[offset])
		_, err := r.file.ReadAt(line, r.positions[offset])
		check(err)
		next, isValid := decode(string(line))
		if !isValid {
			log.Fatalf("%s is damaged at offset %d", r.file.Name(), offset)
		}
		messages = append(messages, next)
	}
	return messages
}

type replicaID struct {
	topic     uuid.UUID
	partition int32
}

// store has all replicas of the data directory. It never deletes one, because after a restore of
// Kvorum, the metadata can lack a topic that should exist.
type store struct {
	dir      *os.File
	mu       sync.Mutex
	replicas map[replicaID]*replica
}

func openStore(path string) (*store, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, fmt.Errorf("cannot lock %s; give each broker its own directory: %w", path, err)
	}
	s := &store{dir: dir, replicas: map[replicaID]*replica{}}
	names, err := dir.Readdirnames(0)
	for _, name := range names {
		topicText, partitionText, _ := strings.Cut(strings.TrimSuffix(name, ".log"), "_")
		topic, _ := uuid.Parse(topicText)
		if partition, err := strconv.ParseInt(partitionText, 10, 32); err == nil && topic != uuid.Nil() {
			s.replica(topic, int32(partition))
		}
	}
	return s, err
}

// replica returns a replica, which it loads or creates at the first call.
func (s *store) replica(topic uuid.UUID, partition int32) *replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := replicaID{topic, partition}
	if s.replicas[id] == nil {
		s.replicas[id] = s.load(fmt.Sprintf("%s_%d.log", topic, partition))
	}
	return s.replicas[id]
}

// load truncates the file at its first invalid line, which a crash can have left incomplete.
func (s *store) load(name string) *replica {
	file, err := os.OpenFile(filepath.Join(s.dir.Name(), name), os.O_RDWR|os.O_CREATE, 0o600)
	check(err)
	r := &replica{file: file, positions: []int64{0}}
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadString('\n')
		if err != io.EOF {
			check(err)
		}
		if next, isValid := decode(line); isValid {
			r.index(next.Epoch, line)
			continue
		}
		if line != "" {
			log.Printf("%s is damaged at offset %d, and is truncated there", name, r.end())
			check(os.RemoveAll(filepath.Join(s.dir.Name(), epochFile))) // the replica must catch up before it can lead
		}
		check(s.dir.Sync())
		r.truncate(r.end())
		return r
	}
}

// leader returns this broker's current leadership of a partition, or nil.
func (s *store) leader(topic uuid.UUID, partition int32) *leader {
	s.mu.Lock()
	r := s.replicas[replicaID{topic, partition}]
	s.mu.Unlock()
	if r == nil {
		return nil
	}
	r.Lock()
	defer r.Unlock()
	if r.leader == nil || r.leader.Context().Err() != nil {
		return nil
	}
	return r.leader
}

// logEnds lets Kvorum elect the most complete replicas after a restore.
func (s *store) logEnds() (ends []*v1.PartitionLogEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, r := range s.replicas {
		r.Lock()
		ends = append(ends, &v1.PartitionLogEnd{TopicId: id.topic[:], PartitionIndex: id.partition,
			LeaderEpoch: r.epochAt(r.end() - 1), LogEndOffset: r.end()})
		r.Unlock()
	}
	return ends
}
