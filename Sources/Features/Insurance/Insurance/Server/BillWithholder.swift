import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract
import Sharing

/// Hides a bill's services from the insurer's officers once the patient no longer permits their
/// disclosure.
///
/// The insurer's rules need the bill for duplicates, deductibles and appeals, so its file stays.
/// But each read by a person asks the provider, which applies the patient's current consent. Once
/// the provider has left the network, its last answer stands for what is paid or still to decide.
struct BillWithholder: InsurancePart {
    let insurance: InsuranceService

    static let declaration = StoreDeclaration("withdrawn-bills", .fetched)

    /// At the insurer: the claims whose services an officer may not see now.
    ///
    /// - Parameter limit: the most claims with a file to ask providers about. Any further claim
    ///   counts as unconfirmed.
    func withheldBills(
        among claims: [(id: Identifier, entry: WireInsuranceEntry)], atMost limit: Int = 1,
        from reader: RecordReader
    ) async throws -> [Identifier: WithheldRecord.Reason] {
        guard parties.isOfficer(reader) else { return [:] }
        let own = try claims.filter {
            try ledger.isOwn($0.entry.insurer) && !ledger.isErased($0.entry)
        }
        let departed = try Set(own.map(\.entry.member)).filter {
            try state.departedName(of: Identifier($0)) != nil
        }
        let filed = own.filter { $0.entry.fileVersion > 0 && !departed.contains($0.entry.member) }
            .prefix(limit)
        let permitted = await Dictionary(grouping: filed, by: \.entry.member).concurrentMap {
            await self.ask($0.key, aboutBills: $0.value.map { "\($0.id)" })
        }.reduce(into: [String: Bool]()) { $0.merge($1) { $0 && $1 } }
        var withheld = [Identifier: WithheldRecord.Reason]()
        let withdrawn = Set(try insurance.withdrawnBills.names())
        for (id, entry) in own {
            if departed.contains(entry.member) {
                let isNeeded = entry.payments > 0 || entry.isOpen || entry.isPayable
                withheld[id] =
                    withdrawn.contains(id) ? .billWithdrawn : isNeeded ? nil : .providerLeft
            } else if let isPermitted = permitted["\(id)"] {
                withheld[id] = isPermitted ? nil : .billWithdrawn
                if isPermitted == withdrawn.contains(id) { remember(id, isPermitted: isPermitted) }
            } else {
                withheld[id] = .billUnconfirmed
            }
        }
        return withheld
    }

    private func remember(_ id: Identifier, isPermitted: Bool) {
        FailureLog.attempt("noting whether a bill is permitted") {
            try insurance.withdrawnBills.update(id) { $0 = isPermitted ? nil : true }
        }
    }

    /// Asks a provider whether each bill is still permitted. Unanswered ids are left out.
    private func ask(_ provider: Data, aboutBills ids: [String]) async -> [String: Bool] {
        let answer: [String: Bool]
        do { answer = try await insurance.calls.ask(provider, .bills, ids) } catch { return [:] }
        let asked = Set(ids)
        return answer.filter { asked.contains($0.key) }
    }

    /// At the provider. A claim that cannot be read is left out, and so stays withheld.
    func permittedBills(_ ids: [String], for asker: Identifier) async -> [String: Bool] {
        var answer = [String: Bool]()
        for id in ids.prefix(ClaimViewer.listMax) {
            answer[id] = await logged("checking consent to a bill", expecting: .notFound, .gone) {
                try await permitsBill(id, to: asker)
            }
        }
        return answer
    }

    /// At the provider: whether the patient still permits a bill that was sent to `asker`.
    func permitsBill(_ text: String, to asker: Identifier) async throws -> Bool {
        let (_, entry) = try ledger.claim(text, sentTo: asker)
        guard let record = try Identifier(entry.record).flatMap(records.index.found(record:))
        else { throw InsuranceLedger.missing(isPolicy: false) }
        try insurance.disclosures.requireAllObjections()
        let stored = try await insurance.submitter.submitted(entry)
        let claim = try JSONDocument(parsing: stored.content).root
        let classes = try await insurance.classifier.classes(
            of: try claim.bill, in: claim, record, stored)
        if try insurance.discloser.permits(record, as: classes, to: entry.insurer) { return true }
        // End the share too, since a shared copy of the Claim has the same lines.
        try await insurance.disclosures.end(topic: record.row.record, because: "superseded")
        return false
    }
}

extension ClaimView {
    private static let placeholder = "Withheld service"

    /// Removes the services, and keeps the patient, the days and the amounts.
    mutating func withholdServices(because reason: WithheldRecord.Reason) throws {
        let bare = try resource.changing { name, value in
            switch name {
            case "resourceType", "id", "status", "use", "type", "patient", "created", "insurer",
                "billablePeriod", "total":
                value
            case "item": value.elements.map(Self.withoutService)
            default: nil
            }
        }
        claim = Data(bare.bytes)
        withheld = [WithheldRecord("Claim/\(id)", reason)]
        adjudication = adjudication.map(Self.withoutServices)
        proposal = proposal.map(Self.withoutServices)
    }

    private static func withoutServices(_ full: Adjudication) -> Adjudication {
        var result = full
        for place in result.lines.indices {
            result.lines[place].code = placeholder.uppercased()
            result.lines[place].display = placeholder
            result.lines[place].authorisation = nil
            result.lines[place].draws = nil
            result.lines[place].quantity = nil
        }
        return result
    }

    private static func withoutService(_ line: JSONView) -> JSONObject {
        line.changing { name, value in
            switch name {
            case "sequence", "servicedDate", "servicedPeriod", "net": value
            case "productOrService": JSONObject(["text": placeholder])
            default: nil
            }
        }
    }
}
