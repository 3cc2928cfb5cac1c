import Contracts
import FoundationEssentials
import LedgerCore
import Testing

/// Transactions of the contract erasure. The nurse is the privacy officer.
extension Stage {
    /// Gives the nurse the office.
    func appointOfficer() throws {
        try accept(
            people(
                PeopleCommands.grant("privacy-officer", to: home.nurse.id), by: home.administrator))
    }

    func erasure(_ command: WireErasureCommand, by person: Person) throws -> UnverifiedTransaction {
        try transaction(
            intent(person.id, "erasure", Wire.encode(command)), stamps: [(.author, person.key)])
    }

    /// The house's node speaks for itself.
    func report(_ command: WireErasureCommand, by house: House? = nil) throws
        -> UnverifiedTransaction
    {
        let house = house ?? home
        return try transaction(
            intent(house.node, "erasure", Wire.encode(command)), stamps: [(.author, house.nodeKey)])
    }

    /// Records that the doctor wrote, sorted.
    func written(_ count: Int = 1) throws -> [Identifier] {
        let records = (0..<count).map { _ in draw() }.sorted()
        try accept(self.records(records.map { write($0) }, by: home.doctor))
        return records
    }

    /// Hands in what must be accepted, and gives its id.
    func acceptedID(_ transaction: UnverifiedTransaction) throws -> Digest {
        try accept(transaction)
        return transaction.id
    }

    /// An erasure that the officer decided at once.
    func approved(_ records: [Identifier]) throws -> Digest {
        try acceptedID(
            erasure(
                ErasureCommands.request(records, "unlawful", reason: "wrong-patient"),
                by: home.nurse))
    }

    func erasureState(_ id: Digest) throws -> WireErasureState? {
        try ledger.state(.erasure(id), as: WireErasureState.self)
    }

    func record(_ id: Identifier) throws -> WireRecordState? {
        try ledger.state(.record(id), as: WireRecordState.self)
    }

    /// Whether nothing stands in the way of a record's erasure.
    func isFree(_ id: Identifier) throws -> Bool {
        try ledger.state(.recordGuard(id), as: WireRecordGuardState.self) == nil
    }
}

enum ErasureCommands {
    static func request(
        _ records: [Identifier], _ ground: String = "patient-request", reason: String = ""
    ) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.request.records = records.map { $0.bytes.field }
        command.request.ground = ground
        command.request.reason = reason
        return command
    }

    static func decide(_ erasure: Digest, _ approved: Bool) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.decide.erasure = erasure.bytes.field
        command.decide.approved = approved
        command.decide.reason = approved ? "granted" : "still-needed"
        return command
    }

    static func appeal(_ erasure: Digest) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.appeal.erasure = erasure.bytes.field
        command.appeal.reason = "not-needed"
        return command
    }

    static func hold(_ records: [Identifier]) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.hold.records = records.map { $0.bytes.field }
        command.hold.reason = "lawsuit"
        return command
    }

    static func lift(_ hold: Digest) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.lift.hold = hold.bytes.field
        command.lift.reason = "settled"
        return command
    }

    static func report(
        _ erasure: Digest, claims: [Digest] = [], receipt: Digest? = leaf(90)
    ) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.report.erasure = erasure.bytes.field
        command.report.claims = claims.map { $0.bytes.field }
        command.report.receipt = receipt?.bytes.field ?? .init()
        return command
    }

    /// Rules as type, jurisdiction, trigger and years.
    static func retention(_ rules: [(String, String, String, UInt32)]) -> WireErasureCommand {
        var command = WireErasureCommand()
        command.retention.rules = rules.map {
            var rule = WireRetentionRule()
            (rule.type, rule.jurisdiction, rule.trigger, rule.years) = $0
            return rule
        }
        return command
    }
}
