/// Reading. Every payload that leaves the log has passed both digests.
extension ChainLog {
    /// The record at `position`: one read of the disk.
    ///
    /// Throws `ChainLogError.notARecord` if there is no good record of that length.
    package func read(_ position: ChainPosition) throws -> ChainRecord {
        let failure = ChainLogError.notARecord(file: position.fileName, offset: position.offset)
        guard position.length <= ChainLimits.payloadBytesMax else { throw failure }
        let count = Int(position.length) + ChainFormat.recordOverheadBytes
        let reader = try reader(of: position.segment)
        let record = try reader.file.read(at: position.offset, count: count)
        guard record.count == count,
            let header = RecordHeader(
                record[..<ChainFormat.recordHeaderBytes], salt: reader.header.salt),
            header.payloadBytes == position.length, RecordHeader.trailerHolds(record)
        else { throw failure }
        return ChainRecord(
            height: header.height, payload: RecordHeader.payload(of: record), position: position)
    }

    /// Reads part of the payload of the record at `position`, unverified.
    ///
    /// The digests cover the whole record, so the caller MUST verify the part by other means.
    package func part(_ range: Range<Int>, of position: ChainPosition) throws -> [UInt8] {
        let failure = ChainLogError.notARecord(file: position.fileName, offset: position.offset)
        guard range.lowerBound >= 0, range.upperBound <= Int(position.length) else { throw failure }
        let start = position.offset + UInt64(ChainFormat.recordHeaderBytes + range.lowerBound)
        let part = try reader(of: position.segment).file.read(at: start, count: range.count)
        guard part.count == range.count else { throw failure }
        return part
    }

    /// The record of a height, by walking the headers of its segment. With a position from an index
    /// `read(_:)` is cheaper.
    package func read(height: UInt64) throws -> ChainRecord {
        try read(position(of: height))
    }

    /// Where a height lies, by walking the headers of its segment.
    package func position(of height: UInt64) throws -> ChainPosition {
        let (segments, last) = segments(from: height)
        guard let segment = segments.first, segment <= height, let last, height <= last else {
            throw ChainLogError.noRecord(height: height)
        }
        var scanner = try SegmentScanner(reader(of: segment))
        while scanner.height <= height {
            guard let position = try scanner.skip() else {
                throw ChainLogError.damaged(scanner.finding(.recordDamaged))
            }
            if scanner.height == height + 1 { return position }
        }
        throw ChainLogError.noRecord(height: height)
    }

    /// The records from `height` to the current newest. Empty if `height` is the next one to be
    /// appended; other absent heights throw `.noRecord`.
    package func records(from height: UInt64) throws -> ChainWalk {
        guard let last, height <= last else {
            guard height == (last.map { $0 + 1 } ?? height) else {
                throw ChainLogError.noRecord(height: height)
            }
            return ChainWalk(self, endingAt: height)
        }
        return try ChainWalk(self, from: position(of: height), height: height, last: last)
    }

    /// Visits the records from `height` on, as ``records(from:)`` gives them.
    package func forEach(
        from height: UInt64, _ visit: (ChainRecord) throws -> Void
    ) throws {
        var records = try records(from: height)
        while let record = try records.next() { try visit(record) }
    }

    /// The records from `position` on.
    package func records(at position: ChainPosition) throws -> ChainWalk {
        let height = try read(position).height
        return try ChainWalk(self, from: position, height: height, last: last ?? height)
    }

    /// Visits the records from `position` on.
    package func forEach(
        from position: ChainPosition, _ visit: (ChainRecord) throws -> Void
    ) throws {
        guard last != nil else { return }
        var records = try records(at: position)
        while let record = try records.next() { try visit(record) }
    }
}
