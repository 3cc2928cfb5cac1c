import CairnKit

/// Lists versions of one resource type in as many files of a job as they need.
struct ExportWriter {
    private let job: ExportJob
    private var file: ExportFile
    private var versions: [ExportedVersion] = []

    init(_ job: ExportJob, _ section: ExportFile.Section, type: String) {
        self.job = job
        file = ExportFile(section: section, type: type)
    }

    /// Adds a version, with the measures of its line.
    mutating func append(_ row: VersionRow, sizeBytes: Int, urls: Int = 0)
        throws
    {
        file.lines += 1
        file.sizeBytes += sizeBytes
        file.urls += urls
        versions.append(ExportedVersion(record: row.record, version: row.version))
        if file.lines == ExportLimits.fileResourcesMax { try finishFile() }
    }

    /// Hands the current file to the job, unless it is empty.
    mutating func finishFile() throws {
        guard file.lines > 0 else { return }
        try job.add(file, of: versions)
        file = ExportFile(section: file.section, type: file.type)
        versions = []
    }
}
