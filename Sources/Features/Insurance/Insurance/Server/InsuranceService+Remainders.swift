import CLIKit
import Contracts
import Erasure
import FoundationEssentials
import InsuranceContract
import LedgerCore
import LedgerRuntime
import RecordStore

/// What a provider and an insurer tell the custodian of an erasure.
extension InsuranceService: RemainderSource {

    func remainders(after erased: ErasedSet) async throws -> [Remainder] {
        let cases = try entries { Identifier($0.record).map(erased.records.contains) == true }
        let files = try cases.flatMap { id, _ in
            try [id.fileName(isInsurers: false), id.fileName(isInsurers: true), id.refiledName]
                .compactMap { try store.row($0)?.record }
        }
        let policies = cases.filter { $0.entry.isPolicy && isOwn($0.entry.insurer) }
        let others = try policies.flatMap { try claims(decidedUnder: $0.id) }
            .filter { try !isErased($0) }
        let underPolicy = Remainder(
            "its files on \(Counted.text(others.count, "other claim")) under the erased policy",
            because: "each stays until the provider that submitted the claim erases it")
        return try due(files.map { [$0] }, "insurance file")
            + due(try claims(knowing: erased.records), "claim")
            + (others.isEmpty ? [] : [underPolicy])
    }

    func followUp(by intent: Intent, to erased: ErasedSet) throws -> String? {
        guard intent.contract == Contracts.Name.claims.rawValue else { return nil }
        let command: WireInsuranceCommand = try Contracts.command(intent.command)
        func isErased(_ record: Data) -> Bool {
            Identifier(record).map(erased.records.contains) == true
        }
        let claims = command.erase.claims.count { isErased($0.source) }
        let files = try command.erase.files.compactMap {
            try Identifier($0.id).flatMap(state.overlay.insurance)
        }.count { isErased($0.record) }
        let parts = [(claims, "claim"), (files, "insurance file")].filter { $0.0 > 0 }
        return parts.isEmpty ? nil : parts.map { Counted.text($0, $1) }.joined(separator: " and ")
    }

    /// Counts what this node has yet to erase.
    ///
    /// - Parameter groups: the records of each thing, which go together or not at all.
    private func due(_ groups: [[Identifier]], _ noun: String) throws -> [Remainder] {
        let held = try groups.map { try $0.filter { try state.erasure(of: $0) == nil } }
            .filter { !$0.isEmpty }
            .map {
                try $0.map(state.recordGuard).contains { !$0.holds.isEmpty || !$0.asked.isEmpty }
            }
        return [true, false].filter(held.contains).map { isHeld in
            Remainder(Counted.text(held.count { $0 == isHeld }, noun), isHeld: isHeld)
        }
    }

    /// This member's Claims that know their patient only by one of some records, each with its
    /// responses.
    private func claims(knowing sources: Set<Identifier>) throws -> [[Identifier]] {
        try store.names(withAnyOf: sources.map { "\($0)" }).compactMap { name in
            let (id, entry) = try entry(String(name.suffix(2 * Identifier.size)), isPolicy: false)
            guard let claim = Identifier(entry.record), try !isErased(entry) else { return nil }
            return try [claim] + responses(to: id)
        }
    }

    /// At the insurer: the claims to which a policy's turn tokens lead. It opens no file.
    private func claims(decidedUnder policy: Identifier) throws -> [WireInsuranceEntry] {
        var (account, ids) = (Account(name: "\(policy)"), Set<Identifier>())
        let key = try store.key
        while let id = try state.overlay.claim(holding: account.nextTurn(key)) {
            ids.insert(id)
            account.turns += 1
        }
        return try ids.compactMap(state.overlay.insurance)
    }
}
