/// An envelope around content that comes in pieces, in constant memory.
package struct SealedPieces<Pieces: AsyncSequence & Sendable>: AsyncSequence, Sendable
where Pieces.Element == [UInt8] {
    package typealias Element = [UInt8]

    private let pieces: Pieces
    private let head: EnvelopeHead
    private let keys: EnvelopeKeys

    /// - Parameters:
    ///   - pieces: bring exactly so many bytes.
    ///   - cards: 1 to ``Envelope/recipientsMax``.
    /// - Throws: ``EnvelopeFault/beyondLimits``; what the library throws where nothing can be
    ///   sealed to a card's key.
    package init(_ pieces: Pieces, contentBytes: Int, to cards: [SealingCard]) throws {
        self.pieces = pieces
        let begun = try Envelope.begin(contentBytes: contentBytes, to: cards)
        head = begun.head
        keys = begun.keys
    }

    /// The envelope's size.
    package var lengthBytes: Int {
        head.bytes.count + head.contentBytes + head.chunkCount * Envelope.tagBytes
    }

    package func makeAsyncIterator() -> Iterator {
        Iterator(pieces: pieces.makeAsyncIterator(), head: head, keys: keys)
    }

    /// The head, then a chunk at a time.
    package struct Iterator: AsyncIteratorProtocol {
        private var pieces: Pieces.AsyncIterator
        private let head: EnvelopeHead
        private let keys: EnvelopeKeys
        /// The next chunk's number; `nil` before the head.
        private var number: Int?
        /// Received bytes that are not encrypted yet.
        private var rest: ArraySlice<UInt8> = []

        fileprivate init(
            pieces: Pieces.AsyncIterator, head: EnvelopeHead, keys: EnvelopeKeys
        ) {
            self.pieces = pieces
            self.head = head
            self.keys = keys
        }

        package mutating func next() async throws -> [UInt8]? {
            guard let number else {
                self.number = 0
                return head.bytes
            }
            let isOver = number == head.chunkCount
            let size = isOver ? 1 : head.size(ofChunk: number)
            while rest.count < size, let piece = try await pieces.next() { rest += piece }
            guard !isOver else {
                guard rest.isEmpty else { throw EnvelopeFault.contentChanged }
                return nil
            }
            guard rest.count >= size else { throw EnvelopeFault.contentChanged }
            let sealed = try keys.seal(Array(rest.prefix(size)), number)
            rest = rest.dropFirst(size)
            self.number = number + 1
            return sealed
        }
    }
}
