package import Contracts
package import FHIR
package import LedgerCore
import Synchronization

/// What a medicine is called that a prescription names by a Medication. To people the id of that
/// says nothing, and other members do not get it: it is about no patient.
package enum Medicine {
    /// Under which the name stands among a shared version's references, where nodes of earlier
    /// versions pass it over: they refuse fields that are new. No reference has a blank.
    package static let mark = "medicine by name"

    /// What a Medication says of itself.
    package struct Found: Sendable {
        package let record: Identifier
        package let name: String
        /// How sensitive it is to say that somebody takes it.
        package let classes: Choice<Sensitivity>

        /// Letters of a name that are kept.
        private static let nameMax = 256

        init(_ record: Identifier, _ name: String, _ classes: Choice<Sensitivity>) {
            self.record = record
            self.name = String(String.UnicodeScalarView(name.unicodeScalars.prefix(Found.nameMax)))
            self.classes = classes
        }
    }

    /// The id of the Medication to which a prescription refers; `nil` where it says its name.
    package static func id(in stored: StoredVersion) throws -> String? {
        guard stored.sidecar.form == .fhirJSON, stored.sidecar.type.hasPrefix("Medication"),
            let reference = try JSONDocument(parsing: stored.served()).root["medicationReference"],
            reference["display"] == nil, let text = reference["reference"]?.string,
            case .relative("Medication", let id, _) = ReferenceTarget(text)
        else { return nil }
        return id
    }

    /// Writes a name beside the reference.
    ///
    /// - Parameters:
    ///   - resource: as its author sent it.
    ///   - edits: what else is served otherwise, in order.
    package static func naming(_ name: String, in resource: JSONView, _ edits: [Edit]) -> [Edit] {
        guard let medicine = resource["medicationReference"], medicine["display"] == nil,
            let reference = medicine["reference"]
        else { return edits }
        var quoted = JSONWriter()
        quoted.string(name)
        let display = Edit(
            offset: reference.range.upperBound - resource.range.lowerBound, deleted: 0,
            inserted: Array(#","display":"#.utf8) + quoted.bytes)
        return (edits + [display]).sorted { $0.offset < $1.offset }
    }
}

/// The Medications that a page has looked up, by id: many prescriptions name the same one.
package final class KnownMedicines: Sendable {
    /// `nil` for those that have no name, or do not open.
    private let known = Mutex<[String: Medicine.Found?]>([:])

    /// `nil` for one that was not looked up yet.
    package subscript(id: String) -> Medicine.Found?? { known.withLock { $0[id] } }

    /// Gives whether nobody else has looked it up meanwhile.
    package func keep(_ found: Medicine.Found?, _ id: String) -> Bool {
        known.withLock { $0.updateValue(found, forKey: id) == nil }
    }

    package init() {
    }

}

extension Records {
    /// The Medication to which a prescription refers; `nil` where it says the name itself, or there
    /// is none here.
    package func medicine(of stored: StoredVersion) async throws -> Medicine.Found? {
        guard let id = try Medicine.id(in: stored) else { return nil }
        return try await medicine(id)
    }

    /// How sensitive it is to take the medicines among some records.
    ///
    /// - Parameter names: `Type/id`.
    package func classes(ofMedicines names: [String]) async throws -> Choice<Sensitivity> {
        var classes = Choice<Sensitivity>.none
        for name in names where name.hasPrefix("Medication/") {
            let id = String(name.dropFirst("Medication/".count))
            classes.bits |= try await medicine(id)?.classes.bits ?? 0
        }
        return classes
    }

    /// A Medication by its id; `nil` where there is none here, or it neither has a name nor is
    /// sensitive.
    package func medicine(_ id: String) async throws -> Medicine.Found? {
        guard let row = try index.current(type: "Medication", fhirID: id), !row.deleted,
            // One that is damaged keeps no prescription back.
            let found = try? await open(row, isDecided: true)
        else { return nil }
        let medicine = try JSONDocument(parsing: found.served()).root
        let code = medicine["code"]
        let codings = code?["coding"]?.elements.map { $0 } ?? []
        let names =
            [code?["text"]?.string] + codings.map { $0["display"]?.string }
            + codings.map { $0["code"]?.string }
        let name = names.compactMap { $0 }.first
        let classes = SensitivityLabel(of: medicine, by: sensitivity).codes
        guard name != nil || !classes.isEmpty else { return nil }
        return Medicine.Found(row.record, name ?? row.reference, Choice(names: classes))
    }
}
