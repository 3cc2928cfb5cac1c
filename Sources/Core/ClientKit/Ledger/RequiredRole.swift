import Contracts
import LedgerCore

/// Says whose signature a command needs, for the refusal `policy-not-met`. The ledger records only
/// that reason, so this restates the rules of the core contracts. A feature's contract states its
/// own.
enum RequiredRole {
    private static let administrator = "this requires the administrator role"
    private static let officer = "this requires the privacy-officer role"
    private static let officerOrAdministrator = "\(officer) or the administrator role"
    private static let staff = "this requires the practitioner or privacy-officer role"
    private static let writers = Role.recordAuthors.map(\.rawValue).joined(separator: ", ")
    private static let unknown = "your roles do not allow this; `cairn person show me` lists them"

    static func hint(contract: String, command: [UInt8], among contracts: ContractRegistry)
        -> String
    {
        let name = Contracts.Name(rawValue: contract)
        return switch name {
        case .members:
            "\(administrator); a change to the whole ledger, at more than half of the members"
        case .people: people(command)
        case .records: "this requires one of these roles: \(writers)"
        case .sharing: staff
        case .basis: basis(command)
        case .emergency: officerOrAdministrator
        case .erasure: erasure(command)
        case .settings:
            [true, false].contains { LedgerSetting.leastPrivilege($0).bytes == command }
                ? officer : administrator
        default: contracts[name]?.requiredRole(for: command) ?? unknown
        }
    }

    private static func erasure(_ bytes: [UInt8]) -> String {
        switch WireErasureCommand(command: bytes)?.command {
        case .request: "\(officer); without it, request the erasure with `cairn erase --ask`"
        case .decide: "\(officer); an administrator may decide only an appeal"
        case .appeal: "only the person who requested the erasure can appeal"
        default: officer
        }
    }

    private static func people(_ bytes: [UInt8]) -> String {
        switch WirePeopleCommand(command: bytes)?.command {
        case .plan: "only the person themselves can plan their recovery"
        case .recover: "this requires the signatures that the person's recovery plan names"
        case .authorities: "\(administrator) at more than half of the members"
        default: "\(administrator) at the person's member"
        }
    }

    private static func basis(_ bytes: [UInt8]) -> String {
        switch WireBasisCommand(command: bytes)?.command {
        case .open(let basis):
            return switch Capacity(rawValue: basis.capacity) {
            case .patient: "this requires the patient role"
            case .guardian: "this requires the guardian role"
            case .witnessed: "this requires signatures of two people with these roles: \(writers)"
            case .staff: staff
            case .officer: officer
            case .node, nil: unknown
            }
        case .end:
            return "a consent is ended by the patient, a guardian or two staff, a duty by a "
                + "privacy-officer, and a relationship by a practitioner or privacy-officer"
        case .policy: return officer
        case nil: return unknown
        }
    }
}
