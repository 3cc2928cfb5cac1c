import FHIR
import HL7v2Parser

/// HL7 v2: frames, files, messages, their mapping and their acknowledgement.
enum HL7Entry {
    private static let tables = try? MappingTables()

    static func run(_ bytes: [UInt8]) throws -> Bool {
        guard let tables else { throw BrokenPromise("the standard tables do not load") }
        var whole = MLLPFramer()
        var split = MLLPFramer()
        let half = bytes.count / 2
        try expectSame(
            "a split stream", split.take(Array(bytes[..<half])) + split.take(Array(bytes[half...])),
            whole.take(bytes))
        _ = (HL7File.recognises(bytes), HL7File.messages(in: bytes))
        let answers = Acknowledgement(.rejected, ["a|b\n"])
            .messages(answering: HL7Message.header(of: bytes), controlID: "1", nowMs: 0)
        guard answers.allSatisfy({ !$0.contains(0x0B) && !$0.contains(0x1C) }) else {
            throw BrokenPromise("an acknowledgement breaks its frame")
        }
        if HL7Batch.recognises(bytes), let batch = try? HL7Batch(parsing: bytes) {
            let response = batch.response(batch.messages.map { _ in [] }, controlID: "1", nowMs: 0)
            guard !response.contains(0x0B), !response.contains(0x1C) else {
                throw BrokenPromise("a batch's response breaks its frame")
            }
        }
        guard let message = try? HL7Message(parsing: bytes) else { return false }
        _ = (message.byPatient(), MappedMessage.patient(of: message, tables: tables))
        _ = try? MessageChanges(message, tables: tables)
        _ = message.rangeMs(of: message.header[7]) { _ in 60 }
        guard let mapped = try? MappedMessage(message, tables: tables, zone: { _ in 60 }) else {
            return false
        }
        for draft in [mapped.patient] + mapped.drafts {
            let resource = draft.resource(over: nil, links: [.patient: "Patient/1"])
            guard let read = try? JSONDocument(parsing: resource.json) else {
                throw BrokenPromise("a mapped \(draft.type) is not JSON")
            }
            try expectSame("a mapped \(draft.type)", FHIRValue(read.root), resource)
            _ = draft.withoutPlaceholders.statement(links: [:])
        }
        return true
    }
}
