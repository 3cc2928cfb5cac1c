import CairnKit
import HL7v2Parser

/// A person in whose name a connection reads or writes.
struct MLLPUser: Sendable {
    let person: Identifier
    /// Of the client certificate; `nil` without one.
    var fingerprint: Digest?
    /// What audit events and Provenance name as the place.
    let workstation: String

    /// The records as this person may see them now.
    ///
    /// - Throws: `NodeError` if they may not write records, or the node cannot serve them now.
    func reader(at node: CairnNode) throws -> RecordReader {
        if let sealed = node.sealedRecords { throw sealed }
        guard node.role?.isPrimary ?? true else {
            throw NodeError(.unavailable, "this node is a replica; send to the primary")
        }
        guard let known = try node.people.person(person) else {
            throw NodeError(.forbidden, "the sender is not enrolled")
        }
        let caller = Caller(
            person: person, member: known.member, roles: known.knownRoles,
            tier: fingerprint == nil ? .bearer : .bound, key: nil, evidence: fingerprint ?? .zero)
        return try node.services[IntakeService.self].reader(for: caller, workstation: workstation)
    }
}

/// Stores the message or the batch of a frame, and makes the answer.
struct MessageReceiver: Sendable {
    let node: CairnNode
    let interface: HL7Interface
    let user: MLLPUser

    /// The framed acknowledgements, once the message is durable or refused. There may be none.
    func answer(_ frame: MLLPFramer.Frame) async -> [UInt8] {
        guard !frame.isTooLarge, HL7Batch.recognises(frame.bytes) else {
            return await acknowledgements(frame).flatMap(MLLPFramer.framed)
        }
        let batch: HL7Batch
        do { batch = try HL7Batch(parsing: frame.bytes) } catch {
            return refusal(error, nil).messages(answering: nil, controlID: controlID, nowMs: nowMs)
                .flatMap(MLLPFramer.framed)
        }
        var answers = [[[UInt8]]]()
        for message in batch.messages {
            answers.append(await acknowledgements(MLLPFramer.Frame(bytes: message)))
        }
        return MLLPFramer.framed(batch.response(answers, controlID: controlID, nowMs: nowMs))
    }

    private var controlID: String { String(UInt64.random(in: 0 ... .max), radix: 36) }
    private var nowMs: Int64 { Int64(clamping: node.records.clock()) }

    private func acknowledgements(_ frame: MLLPFramer.Frame) async -> [[UInt8]] {
        var header: Segment?
        let acknowledgement: Acknowledgement
        do {
            guard !frame.isTooLarge else { throw HL7Message.tooLarge }
            let message = try HL7Message(
                parsing: frame.bytes, charset: interface.settings.options["charset"] ?? "")
            header = message.header
            guard message.type != "ACK" else { return [] }
            acknowledgement = try await store(message, frame.bytes)
        } catch {
            header = header ?? HL7Message.header(of: frame.bytes)
            acknowledgement = refusal(error, header)
        }
        return acknowledgement.messages(answering: header, controlID: controlID, nowMs: nowMs)
    }

    private func store(_ message: HL7Message, _ bytes: [UInt8]) async throws
        -> Acknowledgement
    {
        let input = ImportInput(
            bytes, source: user.workstation, options: interface.settings.options)
        var (warnings, reasons) = ([String](), [String]())
        for part in HL7Importer.byPatient(message, input) ?? [input] {
            let outcome = try await node.services[IntakeService.self].take(
                part, node.hl7Importer, as: try user.reader(at: node))
            warnings += outcome.warnings
            guard let queued = outcome.queued else { continue }
            let place = part.place.map { " (\($0))" } ?? ""
            reasons.append("Stored in the intake queue\(place). \(queued.reason)")
        }
        // A resent message writes nothing, but its first copy may not be backed up.
        try await node.engine.guards.barrier?.flush()
        let type = Self.type(message.header)
        if !reasons.isEmpty {
            // The queue's reason may quote the message.
            interface.count(.queued, type, problem: "it waits in the intake queue")
        } else if warnings.contains(where: { $0.hasPrefix(HL7Message.documentOnly) }) {
            interface.count(.documentOnly, type, problem: "its content is not mapped to resources")
        } else {
            let isPartial = warnings.contains { $0.hasPrefix(HL7Message.unmappedSegments) }
            interface.count(
                .stored, type, problem: isPartial ? "some segments are not mapped" : nil)
        }
        return reasons.isEmpty
            ? Acknowledgement(.accepted, warnings) : Acknowledgement(.held, reasons)
    }

    /// MSH-9, as far as it looks like codes: a shifted field could hold anything.
    private static func type(_ header: Segment?) -> String? {
        let codes = [1, 2].compactMap { header?[9][$0].text }.prefix { code in
            code.utf8.count == 3 && code.allSatisfy { $0.isUppercase || $0.isNumber }
        }
        return codes.isEmpty ? nil : codes.joined(separator: "^")
    }

    private func refusal(_ error: any Error, _ header: Segment?) -> Acknowledgement {
        let known = error as? NodeError
        let reason = (error as? HL7Error)?.description ?? known?.message ?? "an internal error"
        // A sender that asks for no acknowledgement would never learn of it.
        interface.count(
            .refused, Self.type(header), problem: known?.loggedReason ?? reason)
        interface.logger.warning(
            "an HL7 v2 message was not stored",
            metadata: ["sender": "\(user.workstation)", "why": "\(reason)"])
        let isFinal = error is HL7Error || [.forbidden, .unprocessable].contains(known?.code)
        return Acknowledgement(isFinal ? .rejected : .failed, ["Not stored: \(reason)."])
    }
}
