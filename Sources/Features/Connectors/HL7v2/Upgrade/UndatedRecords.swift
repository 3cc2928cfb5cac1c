import CairnKit
import HL7v2Parser

extension RecordFinder {
    /// The latest messages about a record that are read to date it.
    private static let originalsMax = 16

    /// Gives records of Cairn 0.5.0 the sender and the time of the messages that they came from.
    @discardableResult
    func dated(_ all: [ReconciledRecord]) async throws -> [ReconciledRecord] {
        for record in all where record.isUndated {
            guard let row = record.row else { continue }
            let sources = try await MessageArchive(step.reader).messages(
                stating: row, atMost: Self.originalsMax
            )
            .map { Source($0, zone) }
            guard let first = sources.first else { continue }
            let source = Source(
                sender: sources.allSatisfy { $0.sender == first.sender } ? first.sender : "",
                time: sources.reduce(first.time) { $1.time.latest($0) })
            record.backdate(
                to: row.type == "DiagnosticReport" ? source.issuing(record.content) : source)
        }
        return all
    }
}
