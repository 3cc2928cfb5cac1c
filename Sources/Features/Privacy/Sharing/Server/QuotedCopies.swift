import CairnKit
import Erasure

/// Asks a custodian for the label with which it has withdrawn a copy.
private struct WithdrawnLabelQuestion: Codable, Sendable {
    static let name = "withdrawn-label"

    let share: Digest
    let record: Identifier
}

/// Gives this member's notes the label that a copy which they quote gets later.
final class QuotedCopies: Sendable {
    /// A copy that was ordinary, as it was before its withdrawal or its label.
    private struct Change {
        let wording: RecordWording
        /// Those of all the person's Patients here.
        let subjects: [Identifier]
        let share: Digest
        let custodian: Identifier
    }

    private let access: AccessControl
    private let waiting = Mutex<[Identifier: Change]>([:])

    private var records: Records { access.records }

    init(_ access: AccessControl) { self.access = access }

    /// Takes note of a copy that is about to be destroyed, or to get a version with a label.
    /// A copy that cannot be read must not hold that up.
    func note(_ record: Identifier, of share: Digest) async {
        await FailureLog.attempt("noting a quoted copy") {
            guard let found = try records.index.found(record: record),
                found.data.sensitivity.isEmpty, let subject = found.data.subject,
                let custodian = access.custodian(of: found),
                RecordWording.isQuotable(found.row)
            else { return }
            let change = Change(
                wording: try await RecordWording(of: found, in: records),
                subjects: try access.subjects(ofPersonWith: subject),
                share: share, custodian: custodian)
            waiting.withLock { $0[record] = change }
        }
    }

    /// Labels the quotations. What fails for a passing reason is tried again.
    ///
    /// - Parameter turns: held by the batch that noted a copy, until it has changed that copy.
    func follow(after turns: KeyedMutex) async throws {
        let changes = waiting.withLock { $0 }
        guard !changes.isEmpty else { return }
        await turns.take(Eraser.copies).end()
        var problem: (any Error)?
        for (record, change) in changes {
            do { try await follow(change, of: record) } catch {
                let code = (error as? NodeError)?.code
                guard [.damaged, .notFound, .memberLeft].contains(code) else {
                    problem = problem ?? error
                    continue
                }
                FailureLog.note("labelling the quotations of a copy", error)
            }
            waiting.withLock { $0[record] = nil }
        }
        if let problem { throw problem }
    }

    private func follow(_ change: Change, of record: Identifier) async throws {
        let all = try await RecordWording.all(
            of: try change.subjects.flatMap(records.index.found(ofSubject:)), in: records)
        var quotations = change.wording.quotations(among: all) { $0.data.sensitivity.isEmpty }
        // Those follow their sources by themselves.
        quotations = try quotations.filter { found in
            try !records.index.lineage.sources(of: found.row).contains { $0.id == "\(record)" }
        }
        guard !quotations.isEmpty else { return }
        let classes = try await classes(of: record, after: change)
        var refusal: (any Error)?
        for quotation in quotations {
            // Raising one label can raise another.
            guard let found = try records.index.found(record: quotation.row.record) else {
                continue
            }
            do { try await access.raiseLabel(of: found, by: classes) } catch { refusal = error }
        }
        if let refusal { throw refusal }
    }

    /// A withdrawal does not give its reason, so the custodian is asked for it.
    private func classes(of record: Identifier, after change: Change) async throws
        -> Choice<Sensitivity>
    {
        if let copy = try records.index.found(record: record), !copy.data.sensitivity.isEmpty {
            return try await records.classesOfName(of: copy)
        }
        let codes: [String] = try await access.services[MemberCalls.self].ask(
            change.custodian, WithdrawnLabelQuestion.name,
            WithdrawnLabelQuestion(share: change.share, record: record))
        return Choice(names: Set(codes))
    }
}

extension Records {
    /// The label that a quotation of a record must take.
    fileprivate func classesOfName(of found: FoundRecord) async throws -> Choice<Sensitivity> {
        guard RecordWording.isQuotable(found.row),
            try await RecordWording(of: found, in: self).isSensitiveItself
        else { return .none }
        return found.data.sensitivity
    }
}

/// Tells a grantee the label of a record that it has had, and of no other.
struct WithdrawnLabelResponder: MemberCallHandler {
    let sender: ShareSender

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == WithdrawnLabelQuestion.name else { return nil }
        return try await classes(try call.question(), for: call.member).codes
    }

    private func classes(_ question: WithdrawnLabelQuestion, for member: Identifier) async throws
        -> Choice<Sensitivity>
    {
        let index = sender.records.index
        let id = question.share
        guard try sender.isOwn(question.record),
            let found = try index.found(record: question.record),
            let subject = found.data.subject, let share = try sender.state.share(id),
            Identifier(share.grantee) == member,
            let given = try ShareSender.Given(
                id, share, sender.state.basis(id)?.opened, sender.vault.keystore),
            let shared = try sender.subject(of: given),
            try sender.access.subjects(ofPersonWith: shared).contains(subject)
        else { return .none }
        for version in try index.places(of: question.record) {
            if try await sender.isWithdrawn(version, given, of: subject) {
                return try await sender.records.classesOfName(of: found)
            }
        }
        return .none
    }
}
