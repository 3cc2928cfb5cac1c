import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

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
        let roles = caller.roles.map { $0.rawValue.replacing("-", with: " ") }
            .joined(separator: ", ")
        let members = (try? node.reader.directory.members()) ?? []
        return WhoIsIn(
            person: await name(of: caller) ?? WhoIsIn.capitalised(roles), roles: roles,
            member: members.first { $0.id == node.identity.member }?.name ?? "")
    }

    private func name(of caller: Caller) async -> String? {
        guard caller.member == node.identity.member else { return nil }
        for type in ["Practitioner", "Patient"] {
            guard let stored = try? await records.introduction(type, of: caller.person),
                let document = try? JSONDocument(parsing: stored.served()),
                let name = document.root["name"]?.humanName
            else { continue }
            return name
        }
        return nil
    }
}

extension WhoIsIn {
    fileprivate static func capitalised(_ words: String) -> String {
        words.prefix(1).uppercased() + words.dropFirst()
    }
}

extension Handlers {
    /// A person's display name from their Practitioner. Their Patient is used only if `isOwn`,
    /// because it is a protected record.
    package func name(of person: Identifier, isOwn: Bool) async -> String? {
        for type in ["Practitioner"] + (isOwn ? ["Patient"] : []) {
            guard let stored = try? await records.introduction(type, of: person),
                let document = try? JSONDocument(parsing: stored.served()),
                let name = document.root["name"]?.humanName
            else { continue }
            return name
        }
        return nil
    }
}
