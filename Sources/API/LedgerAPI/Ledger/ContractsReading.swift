import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime

/// The channel's contract versions, any pending activation, and the attribute authorities.
extension LedgerHandler {
    func contracts() throws -> ContractsReport {
        let table = try ledger.engine.state.contracts()
        let members = try ledger.peers.members().filter { $0.until == nil }
        let pending = ContractsReport.Activation(
            height: Int(clamping: table.pending.height), release: table.pending.release,
            versions: table.pending.versions.map {
                .init(name: $0.contract, oldest: Int($0.oldest), newest: Int($0.version))
            })
        return ContractsReport(
            height: try ledger.head().header.height, members: members.count,
            roll: try members.map {
                .init(id: $0.id, name: $0.name, kind: try node.engine.state.overlay.kind(of: $0.id))
            },
            contracts: table.contracts.map {
                .init(
                    name: $0.name, oldest: Int($0.oldest), newest: Int($0.newest), paused: $0.paused
                )
            },
            pending: table.hasPending ? pending : nil,
            program: ledger.engine.state.registry.versions.map {
                .init(name: $0.contract, newest: Int($0.version))
            },
            authorities: try ledger.engine.state.authorities().names.map {
                .init(attribute: $0.attribute, members: $0.members.map { Hex.encode([UInt8]($0)) })
            })
    }
}

struct ContractsReport: Codable, APIDescribed {
    static let schemaName: String? = "Contracts"
    let height: UInt64
    let members: Int
    let roll: [Member]
    let contracts: [Active]
    let pending: Activation?
    /// The versions that this release supports; activating a later one halts the node.
    let program: [Supported]
    let authorities: [Authority]

    struct Member: Codable {
        let id: Identifier
        let name: String
        /// Absent for a member from before kinds.
        let kind: MemberKind?
    }
    struct Active: Codable {
        let name: String
        let oldest, newest: Int
        let paused: Bool
    }
    struct Activation: Codable {
        let height: Int
        let release: String
        let versions: [Versions]
    }
    struct Versions: Codable {
        let name: String
        let oldest, newest: Int
    }
    struct Supported: Codable {
        let name: String
        let newest: Int
    }
    struct Authority: Codable {
        let attribute: String
        let members: [String]
    }
}
