import Contracts
import LedgerCore

/// Says whose signature a command needs, for the refusal `policy-not-met`. The ledger records only
/// that reason, so this restates each contract's rule.
enum RequiredRole {
    private static let administrator = "this requires the administrator role"
    private static let officer = "this requires the privacy-officer role"
    private static let officerOrAdministrator = "\(officer) or the administrator role"
    private static let staff = "this requires the practitioner or privacy-officer role"
    private static let patient = "this requires the patient or guardian role"
    private static let writers = Role.recordAuthors.map(\.rawValue).joined(separator: ", ")
    private static let unknown = "your roles do not allow this; `cairn person show me` lists them"

    static func hint(contract: String, command: [UInt8]) -> String {
        // A command is one field of a protobuf `oneof`. The field numbers, from proto/cairn/v1,
        // tell the commands apart without linking the features' messages.
        switch (contract, (command.first ?? 0) >> 3) {
        case ("members", _):
            "\(administrator); a change to the whole ledger, at more than half of the members"
        case ("people", _): people(command)
        case ("records", _): "this requires one of these roles: \(writers)"
        case ("sharing", _): staff
        case ("basis", _): basis(command)
        case ("emergency", _): officerOrAdministrator
        case ("erasure", 4): "\(officer); without it, request the erasure with `cairn erase --ask`"
        case ("erasure", 5): "\(officer); an administrator may decide only an appeal"
        case ("erasure", 6): "only the person who requested the erasure can appeal"
        case ("erasure", _): officer
        case ("settings", _):
            [true, false].contains { LedgerSetting.leastPrivilege($0).bytes == command }
                ? officer : administrator
        case ("release", 2): "the release policy does not name you as an approver"
        case ("release", 4): administrator
        case ("channels", _): "\(administrator) at a member of the channel"
        case ("claims", _): patient
        case ("studies", 1): "this requires the researcher role"
        case ("studies", 2): officerOrAdministrator
        case ("studies", 3): "\(officerOrAdministrator) at the sponsor, or being its researcher"
        case ("studies", 5): administrator
        case ("studies", 6), ("studies", 7): patient
        default: unknown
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
