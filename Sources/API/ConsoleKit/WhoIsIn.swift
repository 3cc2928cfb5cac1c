import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import Identity
package import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
package import RecordStore

/// Who is logged in, as the page's header says it.
package struct WhoIsIn: Sendable {
    /// The person's name where a Practitioner or Patient tells it, else their roles.
    let person: String
    /// Their roles, in words.
    let roles: String
    /// The name of the member at whose node they are.
    let member: String
}

extension Handlers {
    func whoIsIn(_ caller: Caller) async -> WhoIsIn {
        let roles = Local.joined(caller.roles.map(\.localizedName))
        let members =
            FailureLog.attempt("listing the members") { try node.reader.directory.members() } ?? []
        let isHere = caller.member == node.identity.member
        let name = isHere ? await name(of: caller.person, isOwn: true) : nil
        return WhoIsIn(
            person: name ?? WhoIsIn.capitalised(roles), roles: roles,
            member: members.first { $0.id == node.identity.member }?.name ?? "")
    }
}

extension Role {
    /// In the page's language, in lower case.
    package var localizedName: String {
        switch self {
        case .administrator: localized("administrator", context: "role")
        case .practitioner: localized("practitioner", context: "role")
        case .nurse: localized("nurse", context: "role")
        case .registrationClerk: localized("registration clerk", context: "role")
        case .laboratoryTechnician: localized("laboratory technician", context: "role")
        case .radiographer: localized("radiographer", context: "role")
        case .pharmacist: localized("pharmacist", context: "role")
        case .insurerOfficer: localized("insurer officer", context: "role")
        case .researcher: localized("researcher", context: "role")
        case .auditor: localized("auditor", context: "role")
        case .privacyOfficer: localized("privacy officer", context: "role")
        case .patient: localized("patient", context: "role")
        case .guardian: localized("guardian", context: "role")
        case .supplyChainOfficer: localized("supply chain officer", context: "role")
        }
    }
}

extension WhoIsIn {
    fileprivate static func capitalised(_ words: String) -> String {
        words.prefix(1).uppercased() + words.dropFirst()
    }
}

/// A service that knows names of staff who have no Practitioner.
package protocol StaffNameSource: Sendable {
    /// `nil` if it has no name for them.
    func name(of person: Identifier) throws -> String?
}

extension Handlers {
    /// A person's display name: the recorded one, or else what administrators call their staff.
    package func name(of person: Identifier, isOwn: Bool) async -> String? {
        if let recorded = await recordedName(of: person, isOwn: isOwn) { return recorded }
        return listedName(of: person)
    }

    /// Administrators also name patients and guardians, and those names are not for everybody.
    private func listedName(of person: Identifier) -> String? {
        FailureLog.attempt("reading a listed name") { () throws -> String? in
            guard let roles = try node.people.person(person)?.knownRoles,
                !roles.subtracting([.patient, .guardian]).isEmpty
            else { return nil }
            let sources = node.services.all((any StaffNameSource).self)
            return try sources.compactMap { try $0.name(of: person) }.first
        }
    }

    /// A person's name from their Practitioner. Their Patient is used only if `isOwn`, because it
    /// is a protected record.
    package func recordedName(of person: Identifier, isOwn: Bool) async -> String? {
        for type in ["Practitioner"] + (isOwn ? ["Patient"] : []) {
            guard let stored = await introduction(type, of: person) else { continue }
            let name = FailureLog.attempt("reading a person's name") {
                try stored.parsed()["name"]?.humanName
            }
            if let name { return name }
        }
        return nil
    }

    /// The resource of a type that says who a person is; `nil` if there is none, or if it cannot
    /// be read, which is logged.
    package func introduction(_ type: String, of person: Identifier) async -> StoredVersion? {
        do {
            return try await records.introduction(type, of: person)
        } catch let error as NodeError where error.code == .gone {
            return nil
        } catch {
            FailureLog.note("reading a person's resource", error)
            return nil
        }
    }
}
