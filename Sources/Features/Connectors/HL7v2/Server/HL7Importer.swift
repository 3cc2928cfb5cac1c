import Glibc
import HL7v2Parser
import Intake
import LedgerCore
import NodeSupport

/// Reads HL7 v2 messages for the intake.
struct HL7Importer: Importer {
    let tables: MappingTables
    let format = ImportFormat(
        name: "hl7v2", title: "HL7 v2 message", mediaType: HL7Importer.mediaType, isText: true)

    static let mediaType = "x-application/hl7-v2+er7"

    func recognises(_ head: [UInt8]) -> Bool { HL7File.recognises(head) }

    func parts(of file: ImportInput) throws -> [ImportInput] {
        let messages = HL7File.messages(in: file.bytes)
        var (parts, patients) = ([ImportInput](), Set<String>())
        for (index, bytes) in messages.enumerated() {
            var part = file
            part.bytes = bytes
            if messages.count > 1 { part.place = "message \(index + 1)" }
            let message = try? HL7Message(parsing: bytes)
            if let number = message?["PID"]?[3].first { patients.insert(number) }
            let own = message.flatMap { Self.byPatient($0, part) }
            guard file.patient == nil || own == nil && patients.count <= 1 else {
                throw NodeError(
                    .unprocessable, "the file is about several patients", hint: "omit --patient")
            }
            parts += own ?? [part]
        }
        return parts
    }

    /// An input for each patient, if the message is about several.
    static func byPatient(_ message: HL7Message, _ input: ImportInput) -> [ImportInput]? {
        message.byPatient()?.enumerated().map { index, bytes in
            var part = input
            part.bytes = bytes
            part.place = (input.place.map { $0 + ", " } ?? "") + "patient \(index + 1)"
            return part
        }
    }

    func read(_ input: ImportInput) throws -> ImportItem {
        let message: HL7Message
        do { message = try HL7Message(parsing: input.bytes) } catch {
            throw NodeError(.unprocessable, "this is not a valid HL7 v2 message: \(error)")
        }
        return try item(of: message)
    }

    /// - Throws: `Unmappable`.
    func item(of message: HL7Message) throws -> ImportItem {
        let mapped: MappedMessage
        do { mapped = try MappedMessage(message, tables: tables, zone: Self.localOffset) } catch {
            let problem = Unmappable("The message cannot be mapped: \(error).")
            // As an item it has a patient and a key while it waits.
            guard let patient = MappedMessage.patient(of: message, tables: tables) else {
                throw problem
            }
            return Self.item(of: message, about: patient) { _ in throw problem }
        }
        var item = Self.item(of: message, about: mapped.patient) {
            try await MessageTransaction(message: mapped, context: $0).entries()
        }
        // Two messages about one new order or visit must not both create it.
        item.locks = mapped.patient.identifierValues.map { "hl7v2 \($0)" }
        item.warnings = mapped.warnings
        if !mapped.merged.isEmpty { item.finish = { try await mapped.merge(into: $0, as: $1) } }
        return item
    }

    private static func item(
        of message: HL7Message, about patient: Draft, entries: @escaping ImportItem.Entries
    ) -> ImportItem {
        let event = message.event.prefix(3).filter { $0.isLetter || $0.isNumber }
        var item = ImportItem(
            patient: patient.resource(over: nil, links: [:]).json,
            title: event.isEmpty ? message.type : "\(message.type)^\(event)", entries: entries)
        item.key = "\(Digest.sha256(message.content))"
        item.authority = message.type == "ADT" ? .registers : .describes
        return item
    }

    /// The offset in minutes of the node's time zone at a local time.
    private static func localOffset(_ localSeconds: Int64) -> Int {
        var (seconds, parts) = (time_t(localSeconds), tm())
        gmtime_r(&seconds, &parts)
        parts.tm_isdst = -1
        mktime(&parts)
        return parts.tm_gmtoff / 60
    }
}
