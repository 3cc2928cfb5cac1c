import RecordStore

/// Writes lines of one resource type into as many files of a job as they need.
struct ExportWriter {
    private let job: ExportJob
    private var file: ExportFile
    private var versions: [ExportedVersion] = []
    private var buffer: [UInt8] = []

    init(_ job: ExportJob, _ section: ExportFile.Section, type: String) {
        self.job = job
        file = ExportFile(section: section, type: type)
    }

    /// Appends a resource as one line.
    ///
    /// - Parameter row: the version that it discloses.
    mutating func append(_ json: [UInt8], of row: VersionRow?) throws {
        appendCompact(json)
        buffer.append(UInt8(ascii: "\n"))
        file.lines += 1
        if let row { versions.append(ExportedVersion(record: row.record, version: row.version)) }
        while buffer.count >= ExportLimits.chunkBytes { try storeChunk() }
        if file.lines == ExportLimits.fileResourcesMax { try finishFile() }
    }

    /// Hands the current file to the job, unless it is empty.
    mutating func finishFile() throws {
        guard file.lines > 0 else { return }
        if !buffer.isEmpty { try storeChunk() }
        try job.add(file, of: versions)
        (file, versions) = (ExportFile(section: file.section, type: file.type), [])
    }

    private mutating func storeChunk() throws {
        let chunk = Array(buffer.prefix(ExportLimits.chunkBytes))
        file.chunks.append(try job.store(chunk))
        file.sizeBytes += chunk.count
        buffer.removeFirst(chunk.count)
    }

    /// Resources are stored as they were sent, with their line breaks and indentation.
    private mutating func appendCompact(_ json: [UInt8]) {
        var (isInString, isEscaped) = (false, false)
        for byte in json {
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\"") {
                isInString.toggle()
            } else if isInString {
                isEscaped = byte == UInt8(ascii: "\\")
            } else if byte <= UInt8(ascii: " ") {
                continue
            }
            buffer.append(byte)
        }
    }
}
