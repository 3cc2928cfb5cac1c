import HTTPTypes
import Hummingbird
package import LedgerCore
import NIOCore
import Synchronization

/// How many streams are open.
package final class LiveStreams: Sendable {
    /// Most open streams. Each costs a connection and polls the head five times a second.
    static let streamsMax = 256
    /// Most streams per person; each open console page has one.
    static let onesMax = 32

    /// By person.
    private let counts = Mutex<[Identifier: Int]>([:])

    /// Takes a slot, which is freed with its last reference; `nil` if a limit is reached.
    package func enter(_ person: Identifier) -> Place? {
        let isRoom = counts.withLock { counts in
            guard counts.values.reduce(0, +) < LiveStreams.streamsMax,
                counts[person, default: 0] < LiveStreams.onesMax
            else { return false }
            counts[person, default: 0] += 1
            return true
        }
        return isRoom ? Place(self, person) : nil
    }

    private func leave(_ person: Identifier) {
        counts.withLock { counts in
            let left = counts[person, default: 1] - 1
            counts[person] = left > 0 ? left : nil
        }
    }

    package final class Place: Sendable {
        private let streams: LiveStreams
        private let person: Identifier

        fileprivate init(_ streams: LiveStreams, _ person: Identifier) {
            self.streams = streams
            self.person = person
        }

        deinit { streams.leave(person) }
    }

    package init() {
    }

}
