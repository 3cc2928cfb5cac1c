import AccessPolicy
import HL7v2Parser
import Intake
import LedgerCore
import RecordStore

extension HL7Importer: FeedImporter {
    /// A patient's latest imports that are searched for a reused control id.
    private static let recentMax = 64

    /// A control id marks a resend only until the sender uses it for another message.
    func key(
        ofRepeat input: ImportInput, first: VersionRow, _ patient: VersionRow,
        _ reader: RecordReader
    ) async throws -> String? {
        // Without the channel's charset, as the stored ones are read.
        guard let message = try? HL7Message(parsing: input.bytes),
            let first = try await reader.message(of: first)
        else { return nil }
        func sentMs(_ message: HL7Message) -> Int64 {
            message.rangeMs(of: message.header[7]) { _ in 0 }?.lowerBound ?? 0
        }
        let (content, nowMs) = (message.content, sentMs(message))
        guard sentMs(first) < nowMs else { return nil }
        let between = try await reader.messages(about: patient, atMost: Self.recentMax).filter {
            $0.sender == message.sender && $0.header[10].text == message.header[10].text
                && (sentMs(first)...nowMs).contains(sentMs($0))
        }
        guard let last = between.sorted(by: { sentMs($0) < sentMs($1) }).last,
            last.content != content
        else { return nil }
        return "\(Digest.sha256(content)) \(nowMs)"
    }

    func codings(in input: ImportInput) -> [(system: String, code: String)] {
        (try? HL7Message(parsing: input.bytes))?.codings(tables) ?? []
    }
}
