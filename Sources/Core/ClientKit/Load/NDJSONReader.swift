import FHIR
import LedgerCore

/// The resources of an NDJSON file: a first pass for the file's hash, then line by line.
struct NDJSONReader {
    private let path: String
    private let digest: Digest
    private let file: any ByteReader
    private var buffer: [UInt8] = []
    private var start = 0
    /// The next line, counted from 0.
    private var number = 0
    private var hasEnded = false

    init(_ file: LoadPlan.File) throws(ClientError) {
        path = file.path
        // This also refuses a damaged gzip file before any of its lines is sent.
        digest = try FileDigest.of(try file.open())
        self.file = try file.open()
        // One error, not one for each line.
        guard !ByteOrderMark.isUTF16(try file.open().read(max: 2)) else {
            throw .file(path: file.path, cause: "is UTF-16; save it as UTF-8")
        }
    }

    mutating func next() -> LoadWork? {
        while true {
            let end = buffer[start...].firstIndex { $0 == 0x0a || $0 == 0x0d } ?? buffer.count
            // CRs belong to the LF that follows them; without one, each ends a line.
            let after = buffer[end...].firstIndex { $0 != 0x0d } ?? buffer.count
            if after == buffer.count, !hasEnded {
                if let failure = fill() { return failure }
                continue
            }
            guard start < buffer.count else { return nil }
            var line = Array(buffer[start..<end])
            if number == 0 { line = ByteOrderMark.dropped(line) }
            let place = LoadPlace(path, .line(number))
            let hasLineFeed = after < buffer.count && buffer[after] == 0x0a
            start = hasLineFeed ? after + 1 : after
            number += hasLineFeed ? 1 : after - end
            guard !line.allSatisfy(JSONPeek.isSpace) else { continue }
            return .entry(place, file: digest, content: line, source: nil)
        }
    }

    private mutating func fill() -> LoadWork? {
        do throws(ClientError) {
            let more = try file.read(max: FileChunks.sizeBytes)
            hasEnded = more.isEmpty
            buffer.removeSubrange(..<start)
            start = 0
            buffer += more
            guard buffer.count <= Loader.jsonBytesMax + FileChunks.sizeBytes else {
                throw .file(path: path, cause: "has a line longer than 32 MiB")
            }
            return nil
        } catch {
            hasEnded = true
            buffer = []
            start = 0
            return .unreadable(LoadPlace(path, .line(number)), error, sizeBytes: 0)
        }
    }
}
