/// Records of the chain one after the other, from one place up to what was the newest.
package struct ChainWalk {
    private let log: ChainLog
    private var height: UInt64
    /// The height after the last record.
    private let end: UInt64
    /// The segments not yet opened.
    private var segments: ArraySlice<UInt64>
    private var scanner: SegmentScanner?

    /// Creates an empty walk.
    init(_ log: ChainLog, endingAt height: UInt64) {
        self.log = log
        self.height = height
        end = height
        segments = []
    }

    init(
        _ log: ChainLog, from position: ChainPosition, height: UInt64, last: UInt64
    ) throws {
        self.log = log
        self.height = height
        end = last + 1
        segments = log.segments(from: height).segments.drop { $0 <= position.segment }
        var scanner = try SegmentScanner(log.reader(of: position.segment))
        scanner.jump(to: position.offset, height: height)
        self.scanner = scanner
    }

    /// The next one; `nil` behind the last.
    ///
    /// - Throws: `ChainLogError.damaged` where it is not there, or not as it was written.
    package mutating func next() throws -> ChainRecord? {
        while height < end {
            switch try scanner?.next() {
            case .record(let record):
                // A whole segment may be gone.
                guard record.height == height else { throw missing }
                height += 1
                return record
            case .broken(let finding): throw ChainLogError.damaged(finding)
            case .end, nil:
                guard let segment = segments.popFirst() else { throw missing }
                scanner = try SegmentScanner(log.reader(of: segment))
            }
        }
        return nil
    }

    private var missing: ChainLogError {
        let segment = log.segments(from: height).segments.first ?? 0
        return .damaged(
            ChainFinding(
                kind: .tailMissing(last: height == 0 ? nil : height - 1),
                file: ChainFormat.fileName(firstHeight: segment), offset: 0, height: height))
    }
}
