import AccessPolicy
import FeatureKit
import HL7v2Parser
import Identity
import Intake
import LedgerCore
import LedgerRuntime
import Logging
import NodeSupport
import RecordStore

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
    let logger: Logger

    /// The framed acknowledgements, once the message is durable or refused. There may be none.
    func answer(_ frame: MLLPFramer.Frame, from user: MLLPUser) async -> [UInt8] {
        guard !frame.isTooLarge, HL7Batch.recognises(frame.bytes) else {
            return await acknowledgements(frame, user).flatMap(MLLPFramer.framed)
        }
        let batch: HL7Batch
        do { batch = try HL7Batch(parsing: frame.bytes) } catch {
            return refusal(error, user).messages(answering: nil, controlID: controlID, nowMs: nowMs)
                .flatMap(MLLPFramer.framed)
        }
        var answers = [[[UInt8]]]()
        for message in batch.messages {
            answers.append(await acknowledgements(MLLPFramer.Frame(bytes: message), user))
        }
        return MLLPFramer.framed(batch.response(answers, controlID: controlID, nowMs: nowMs))
    }

    private var controlID: String { String(UInt64.random(in: 0 ... .max), radix: 36) }
    private var nowMs: Int64 { Int64(clamping: node.records.clock()) }

    private func acknowledgements(_ frame: MLLPFramer.Frame, _ user: MLLPUser) async -> [[UInt8]] {
        var header: Segment?
        let acknowledgement: Acknowledgement
        do {
            guard !frame.isTooLarge else { throw HL7Message.tooLarge }
            let message = try HL7Message(parsing: frame.bytes)
            header = message.header
            guard message.type != "ACK" else { return [] }
            acknowledgement = try await store(message, frame.bytes, user)
        } catch {
            header = header ?? HL7Message.header(of: frame.bytes)
            acknowledgement = refusal(error, user)
        }
        return acknowledgement.messages(answering: header, controlID: controlID, nowMs: nowMs)
    }

    private func store(_ message: HL7Message, _ bytes: [UInt8], _ user: MLLPUser) async throws
        -> Acknowledgement
    {
        let (importer, input) = (node.hl7Importer, ImportInput(bytes, source: user.workstation))
        let parts = HL7Importer.byPatient(message, input)
        var (warnings, reasons) = ([String](), [String]())
        for part in parts ?? [input] {
            // The intake reads an unmappable message again, and queues it with the reason.
            let outcome = try await node.services[IntakeService.self].take(
                part, importer, item: parts == nil ? try? importer.item(of: message) : nil,
                as: try user.reader(at: node))
            warnings += outcome.warnings
            guard let queued = outcome.queued else { continue }
            let place = part.place.map { " (\($0))" } ?? ""
            reasons.append("Stored in the intake queue\(place). \(queued.reason)")
        }
        return reasons.isEmpty
            ? Acknowledgement(.accepted, warnings) : Acknowledgement(.held, reasons)
    }

    private func refusal(_ error: any Error, _ user: MLLPUser) -> Acknowledgement {
        let known = error as? NodeError
        let reason = (error as? HL7Error)?.description ?? known?.message ?? "an internal error"
        // A sender that asks for no acknowledgement would never learn of it.
        logger.warning(
            "an HL7 v2 message was not stored",
            metadata: ["sender": "\(user.workstation)", "why": "\(reason)"])
        let isFinal = error is HL7Error || known?.code == .forbidden
        return Acknowledgement(isFinal ? .rejected : .failed, ["Not stored: \(reason)."])
    }
}
