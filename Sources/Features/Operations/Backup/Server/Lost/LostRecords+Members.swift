package import CairnKit

/// Tells members that show this one's records of a loss, so that their charts warn too.
extension LostRecords: MemberCallHandler {
    private static let callName = "record-loss"
    /// A page waits for the answer.
    private static let timeout = Duration.seconds(1)
    /// One person's duplicates.
    private static let patientsMax = 64

    package func unreviewedLoss(ofPatients patients: [Identifier], at member: Identifier) async
        -> UInt64?
    {
        let calls = services[MemberCalls.self]
        do {
            return try await withTimeout(Self.timeout) { () -> [UInt64] in
                try await calls.ask(member, Self.callName, patients)
            }.min()
        } catch { return 0 }
    }

    package func answer(_ call: MemberCall) throws -> (any Encodable)? {
        guard call.name == Self.callName else { return nil }
        let holders = services.all((any RecordHolderSource).self)
        return try call.question(as: [Identifier].self).prefix(Self.patientsMax).compactMap {
            record -> UInt64? in
            // The Patient or its share may be lost itself. The answer then reveals nothing.
            guard let found = try records.index.found(record: record), found.row.type == "Patient",
                let subject = found.data.subject,
                try holders.flatMap({ try $0.holders(of: [found.row]) }).contains(where: {
                    $0.member == call.member
                })
            else { return 0 }
            return try unreviewedLoss(ofSubject: subject)
        }
    }
}
