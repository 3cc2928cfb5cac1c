import ClientKit
import LedgerCore

/// Version 4 of people: attributes for which authorities vouch, whosever people they are.
enum VouchingVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?,
            _ last: (Cast) throws -> (UnverifiedTransaction, ProofLedger.Member)
        ) throws {
            let cast = try Cast()
            let (transaction, member) = try last(cast)
            try cast.ledger.force(transaction, of: member)
            try cast.ledger.force(try cast.ledger.entry())
            try list.add(name, reason, on: cast.ledger)
        }
        try add("attribute-vouched-for", nil) { (try $0.grant(by: $0.board), $0.board) }
        try add("attribute-vouched-for-twice", .membershipInvalid) {
            try $0.ledger.append($0.grant(by: $0.board), of: $0.board)
            return (try $0.grant(by: $0.board), $0.board)
        }
        try add("attribute-by-no-authority", .membershipInvalid) {
            (try $0.grant(by: $0.home), $0.home)
        }
        try add("authorities-by-one-member", .membershipInvalid) {
            (
                try $0.act(
                    .nameAuthorities(attribute: "unit", members: [$0.board.id]), by: $0.home),
                $0.home
            )
        }
        try add("authorities-in-version-3", .membershipInvalid) {
            (try $0.appoint([$0.home], version: 3), $0.home)
        }
        try add("approved-with-an-attribute", nil) { (try $0.approval(), $0.home) }
        try add("approved-with-the-word-of-a-former-authority", .membershipInvalid) {
            let approval = try $0.approval { cast in
                try cast.ledger.append(cast.appoint([cast.home]), of: cast.home)
            }
            return (approval, $0.home)
        }
        return list.vectors
    }

    /// Three members; the second one vouches for specialties.
    private struct Cast {
        let ledger: ProofLedger
        var home: ProofLedger.Member { ledger.home }
        var board: ProofLedger.Member { ledger.members[1] }

        init() throws {
            ledger = try ProofLedger(memberCount: 3)
            try ledger.append(appoint([board]), of: home)
        }

        func act(
            _ command: PeopleCommand, by member: ProofLedger.Member, approvers: [SigningKey] = [],
            version: UInt32 = 4
        ) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: member.person, key: member.personKey, contract: "people",
                command: command.bytes, version: version, approvers: approvers)
        }

        func appoint(
            _ members: [ProofLedger.Member], version: UInt32 = 4
        ) throws -> UnverifiedTransaction {
            try act(
                .nameAuthorities(attribute: "specialty", members: members.map(\.id)), by: home,
                approvers: [board.personKey], version: version)
        }

        /// The first member's administrator is a cardiologist.
        func grant(by member: ProofLedger.Member) throws -> UnverifiedTransaction {
            try act(
                .grantAttribute(person: home.person, name: "specialty", value: "cardiology"),
                by: member)
        }

        /// What waits for a cardiologist of the first member is approved by the one for whom the
        /// second vouched.
        func approval(
            after change: (Cast) throws -> Void = { _ in }
        ) throws -> UnverifiedTransaction {
            try ledger.append(grant(by: board), of: board)
            var intent = try act(
                .grantRole(person: board.person, role: "auditor"), by: board, version: 1
            ).intent
            intent.notAfterMs += 3_600_000
            var command = WireApprovalsCommand()
            command.propose.intent = intent.bytes.field
            command.propose.policy.attribute.name = "specialty"
            command.propose.policy.attribute.value = "cardiology"
            command.propose.policy.attribute.member = home.id.bytes.field
            try ledger.append(approvals(command, by: board), of: board)
            try change(self)
            command.approve.intent = Intent.id(of: intent.bytes).bytes.field
            return try approvals(command, by: home)
        }

        private func approvals(
            _ command: WireApprovalsCommand, by member: ProofLedger.Member
        ) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: member.person, key: member.personKey, contract: "approvals",
                command: Wire.encode(command))
        }
    }
}
